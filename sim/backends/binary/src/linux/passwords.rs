//! Tells the run of the passwords that no input shows, such as those that an image, an entry point or an operator provides.
//!
//! They are learnt only while the programs start. A run that continues a snapshot skips later steps too, and must still mask
//! the same texts as a run from the beginning.

use super::Linux;
use super::exec::Exec;
use crate::orchestration::VolumeFile;
use firedrill_files::secrets::run::with_passwords;

impl Linux {
    pub(super) fn learn_passwords_of(&self, exec: &Exec) {
        if !self.learns_passwords {
            return;
        }
        with_passwords(|passwords| {
            passwords.learn_command(&texts(&exec.arguments));
            for (name, value) in texts(&exec.environment).iter().filter_map(|text| text.split_once('=')) {
                passwords.learn_pair(name, value);
            }
        });
    }

    pub(super) fn learn_passwords_in(&self, files: &[VolumeFile]) {
        if !self.learns_passwords {
            return;
        }
        for (path, bytes, _) in files {
            with_passwords(|passwords| passwords.learn_file(path, str::from_utf8(bytes).unwrap_or_default()));
        }
    }
}

fn texts(all: &[Vec<u8>]) -> Vec<&str> {
    all.iter().map(|bytes| str::from_utf8(bytes).unwrap_or_default()).collect()
}

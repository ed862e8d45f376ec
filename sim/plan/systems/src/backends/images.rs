//! Runs one container alone, as `docker run` does.

use super::installation::exit_code;
use firedrill_binary::{Command, Mount, Sandbox, Source};
use firedrill_containers::images::Config;
use firedrill_simulator::activity::{self, Activity, Phase};
use std::io;

/// An image, and what replaces its defaults.
#[derive(Clone, Debug, Default)]
pub struct LoneContainer {
    pub image: String,
    /// An empty text removes the image's entry point.
    pub entrypoint: Option<String>,
    pub command: Vec<String>,
    pub environment: Vec<(String, String)>,
    pub user: Option<String>,
}

impl LoneContainer {
    /// Returns the container's exit code. `output` gets what it prints, and whether that is its standard error.
    ///
    /// # Errors
    /// The image is not available, or the program does not exist ([`io::ErrorKind::NotFound`]), cannot be started, or
    /// cannot be simulated to its end.
    pub fn run(&self, seed: u64, output: &mut dyn FnMut(bool, &[u8])) -> io::Result<u8> {
        let _listed =
            activity::begin(Activity { phase: Phase::Command(self.image.clone()), ..Activity::default() });
        let image = firedrill_deployments::images::store(&[]).image(&self.image).map_err(io::Error::other)?;
        let command = self.command(&image.config);
        if command.words.is_empty() {
            return Err(io::Error::other("there is no command to run\n  help: give one after `--`"));
        }
        let mut sandbox = Sandbox::new(image.clone(), "container".to_owned());
        sandbox.user = self.user.clone().unwrap_or(sandbox.user);
        for path in &image.config.volumes {
            let volume = Source::Volume { name: path.clone(), copies_image: true };
            sandbox.mounts.push(Mount::new(volume, format!("/{}", path.trim_matches('/'))));
        }
        firedrill_binary::run_container(&sandbox, &command, seed, output).map(exit_code)
    }

    fn command(&self, defaults: &Config) -> Command {
        let mut command = match &self.entrypoint {
            Some(program) => {
                Command::new((!program.is_empty()).then_some(program).into_iter().chain(&self.command))
            }
            None if self.command.is_empty() => {
                Command::new(defaults.entrypoint.iter().chain(&defaults.command))
            }
            None => Command::new(defaults.entrypoint.iter().chain(&self.command)),
        };
        command.environment = defaults.environment.clone();
        command.environment.extend(self.environment.clone());
        command
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_keeps_the_entry_point_and_an_entry_point_drops_the_default_command() {
        let defaults = Config {
            entrypoint: vec!["enter".to_owned()],
            command: vec!["serve".to_owned()],
            ..Config::default()
        };
        let words = |entrypoint: Option<&str>, command: &str| {
            let entrypoint = entrypoint.map(str::to_owned);
            let command = command.split_whitespace().map(str::to_owned).collect();
            LoneContainer { entrypoint, command, ..LoneContainer::default() }.command(&defaults).words
        };
        assert_eq!(words(None, ""), ["enter", "serve"]);
        assert_eq!(words(None, "id"), ["enter", "id"]);
        assert_eq!(words(Some("sh"), ""), ["sh"]);
        assert_eq!(words(Some(""), "id"), ["id"]);
    }
}

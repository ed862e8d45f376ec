use super::*;
use std::process::Command;

const PASSWORD: &str = "Hush4711xyz";

/// A password that the run has learnt from another file.
const LEARNT: &str = "made-up-elsewhere";

fn known() -> Passwords {
    let mut secrets = Passwords::default();
    secrets.learn(LEARNT);
    secrets
}

fn git(folder: &Path, arguments: &[&str]) {
    let mut command = Command::new("git");
    command.args(arguments).current_dir(folder).env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    let output = command.output().expect("git is installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Lets Git apply the patch outside a repository, at the top of one and in a subfolder. Returns the last patch.
fn applied(name: &str, old: &[u8], new: &str, expected: &[u8]) -> String {
    let mut text = String::new();
    for (is_repository, below) in [(false, ""), (true, ""), (true, "deploy/shop")] {
        let top = tempfile::tempdir().unwrap();
        if is_repository {
            git(top.path(), &["init", "--quiet"]);
        }
        let folder = top.path().canonicalize().unwrap().join(below);
        let path = folder.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, old).unwrap();
        text = patch(&[(&path, new)], &folder, known()).unwrap();
        fs::write(folder.join("fix.patch"), &text).unwrap();
        git(&folder, &["apply", "fix.patch"]);
        assert_eq!(fs::read(&path).unwrap(), expected, "{text}");
        git(&folder, &["apply", "-R", "fix.patch"]);
        assert_eq!(fs::read(&path).unwrap(), old, "{text}");
    }
    text
}

fn applied_to_text(old: &str, new: &str) -> String {
    applied("redis.conf", old.as_bytes(), new, new.as_bytes())
}

#[test]
fn git_applies_a_patch_with_any_line_ending() {
    let middle = "# a line\n".repeat(9);
    for (old, new) in [
        (format!("a no\n{middle}b no\n"), format!("first 1\na yes\n{middle}last 1\n")),
        ("a 1\r\nb no\r\nc 1\r\n".to_owned(), "a 1\r\nb yes\r\nc 1\r\n".to_owned()),
        ("a 1\nb no".to_owned(), "a 1\nb yes\n".to_owned()),
        ("a no\nb 1".to_owned(), "a yes\nb 1".to_owned()),
    ] {
        assert!(applied_to_text(&old, &new).starts_with("--- a/redis.conf\n"));
    }
}

#[test]
fn a_file_keeps_its_encoding_and_may_have_any_name() {
    applied("my \"conf\"/ü.conf", "\u{feff}a no\n".as_bytes(), "a yes\n", "\u{feff}a yes\n".as_bytes());
    let wide = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    applied("a b.conf", &wide("\u{feff}a no\r\n"), "a yes\r\n", &wide("\u{feff}a yes\r\n"));
}

#[test]
fn the_context_stops_before_a_password() {
    let old =
        format!("port 1\nrequirepass {PASSWORD}\nappendonly no\nport 2\nmasterauth {PASSWORD}\nport 3\n");
    let patch = applied_to_text(&old, &old.replace("appendonly no", "appendonly yes"));
    assert!(patch.contains("\n+appendonly yes\n") && !patch.contains(PASSWORD), "{patch}");
}

#[test]
fn a_password_on_or_below_the_changed_line_stays_out_of_the_patch() {
    let long = "# a line\n".repeat(40);
    for old in [
        format!("{long}command: redis-server --requirepass {PASSWORD} --appendonly no\n{long}"),
        format!("appendonly no\nrequirepass {PASSWORD}\n"),
    ] {
        let patch = applied_to_text(&old, &old.replace("appendonly no", "appendonly yes"));
        assert!(!patch.contains(PASSWORD), "{patch}");
    }
}

#[test]
fn the_patch_quotes_no_comment_with_a_password() {
    let old = format!("# masterauth {PASSWORD}\nappendonly no\n# The old password was {PASSWORD}.\nport 1\n");
    assert!(!applied_to_text(&old, &old.replace(" no", " yes")).contains(PASSWORD));
}

#[test]
fn a_file_outside_the_working_folder_gets_no_patch() {
    let top = tempfile::tempdir().unwrap();
    let path = top.path().join("redis.conf");
    fs::write(&path, "a no\n").unwrap();
    assert!(matches!(
        patch(&[(&path, "a yes\n")], &top.path().join("work"), known()),
        Err(PatchError::Outside(_))
    ));
}

#[test]
fn a_password_that_only_another_file_shows_stays_out_of_the_patch() {
    let old = format!("- --appendonly\n- no\n- sh\n- {LEARNT}\n- last\n");
    assert!(!applied_to_text(&old, &old.replace("- no", "- yes")).contains(LEARNT));
}

#[test]
fn the_patch_quotes_no_unchanged_line_of_a_file_of_variables() {
    for old in ["OWNER=ann\nAPPEND=no\nCITY=oslo\n", "OWNER=ann\nAPPEND=no\n", "APPEND=no\nCITY=oslo\n"] {
        let new = old.replace("=no", "=yes");
        let patch = applied(".env", old.as_bytes(), &new, new.as_bytes());
        assert!(!patch.contains("OWNER") && !patch.contains("CITY"), "{patch}");
    }
}

#[test]
fn a_change_that_adds_a_password_to_a_file_gets_no_patch() {
    let top = tempfile::tempdir().unwrap();
    let folder = top.path().canonicalize().unwrap();
    fs::write(folder.join("a.conf"), "a no\n").unwrap();
    let result = patch(&[(&folder.join("a.conf"), &format!("a no\nb {LEARNT}\n"))], &folder, known());
    assert!(matches!(result, Err(PatchError::Password(_))));
}

#[test]
fn git_applies_an_encoded_change_whether_or_not_it_converts_line_ends() {
    let old = format!("a 1\r\nappendonly no requirepass {PASSWORD}\r\nb 1\r\n");
    let new = old.replace(" no ", " yes ");
    for setting in ["true", "false"] {
        let top = tempfile::tempdir().unwrap();
        let folder = top.path().canonicalize().unwrap();
        let path = folder.join("redis.conf");
        fs::write(&path, &old).unwrap();
        git(&folder, &["init", "--quiet"]);
        git(&folder, &["config", "core.autocrlf", setting]);
        git(&folder, &["add", "redis.conf"]);
        fs::write(folder.join("fix.patch"), patch(&[(&path, &new)], &folder, known()).unwrap()).unwrap();
        git(&folder, &["apply", "fix.patch"]);
        assert_eq!(fs::read_to_string(&path).unwrap(), new);
    }
}

#[test]
fn each_line_keeps_its_end_in_a_file_that_mixes_them() {
    use firedrill_gallery::profiles::edit::{Changed, changed_text};
    let old = "a 1\r\nb no\nc no\r\nd 1\n";
    let changes = [Changed::new(1, "b no", "b yes"), Changed::new(2, "c no", "c yes")];
    applied(
        "redis.conf",
        old.as_bytes(),
        &changed_text(old, 0, &changes),
        old.replace("no", "yes").as_bytes(),
    );
}

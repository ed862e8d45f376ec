use super::*;
use std::os::unix::fs::{PermissionsExt, symlink};
use tempfile::TempDir;

const OURS: Content<'_> = Content::Text("ours\n");

/// Returns a folder into which an earlier command has written these files.
fn written(names: &[&str]) -> TempDir {
    let root = tempfile::tempdir().unwrap();
    let folder = OutputFolder::open(root.path()).unwrap();
    names.iter().for_each(|name| folder.write(name, OURS).unwrap());
    root
}

fn read(root: &TempDir, name: &str) -> String {
    fs::read_to_string(root.path().join(name)).unwrap()
}

fn remove_all(root: &TempDir) {
    let folder = OutputFolder::open(root.path()).unwrap();
    folder.listed().iter().for_each(|name| folder.remove(name).unwrap());
}

#[test]
fn the_next_command_replaces_and_removes_only_unedited_files_of_firedrill() {
    let root = written(&["report.md", "fix.patch", "capsules/a-1.json", "records/samples/a-2.json"]);
    for name in ["fix.patch", "capsules/notes.json"] {
        fs::write(root.path().join(name), "mine").unwrap();
    }
    let folder = OutputFolder::open(root.path()).unwrap();
    assert!(matches!(folder.write("fix.patch", OURS), Err(FolderError::Edited { .. })));
    assert!(matches!(folder.write("capsules/notes.json", OURS), Err(FolderError::Foreign { .. })));
    folder.write("report.md", Content::Text("new")).unwrap();
    folder.remove("capsules/notes.json").unwrap();
    drop(folder);

    remove_all(&root);
    assert_eq!([read(&root, "fix.patch"), read(&root, "capsules/notes.json")], ["mine", "mine"]);
    for name in ["report.md", "capsules/a-1.json", "records"] {
        assert!(!root.path().join(name).exists(), "{name}");
    }
}

#[test]
fn other_line_ends_are_no_edit() {
    let root = written(&["a.json"]);
    for name in ["a.json", LIST] {
        fs::write(root.path().join(name), read(&root, name).replace('\n', "\r\n")).unwrap();
    }
    assert_eq!(OutputFolder::open(root.path()).unwrap().state("a.json"), State::Ours);
}

#[test]
fn a_refusal_of_one_file_writes_none() {
    let root = tempfile::tempdir().unwrap();
    fs::write(root.path().join("b"), "mine").unwrap();
    assert!(OutputFolder::open(root.path()).unwrap().write_all(&[("a", OURS), ("b", OURS)]).is_err());
    assert_eq!(root.path().read_dir().unwrap().count(), 1);
}

#[test]
fn a_folder_has_one_writer_and_stays_only_if_it_is_used() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("out");
    let first = OutputFolder::open(&path).unwrap();
    assert!(matches!(OutputFolder::open(&path), Err(FolderError::InUse { .. })));
    drop(first);
    assert!(!path.exists());
    assert!(OutputFolder::open(&path).unwrap().is_new());
}

#[test]
fn neither_a_link_nor_the_list_leads_out_of_the_folder() {
    let outside = tempfile::tempdir().unwrap();
    let mine = outside.path().join("mine");
    fs::write(&mine, "ours\n").unwrap();
    let root = written(&["report.md", "records/mine"]);
    fs::remove_dir_all(root.path().join("records")).unwrap();
    fs::remove_file(root.path().join("report.md")).unwrap();
    symlink(outside.path(), root.path().join("records")).unwrap();
    symlink(&mine, root.path().join("report.md")).unwrap();
    symlink(outside.path().join("missing"), root.path().join("dangling")).unwrap();
    let sibling = format!("../{}/mine", outside.path().file_name().unwrap().to_str().unwrap());
    let lines = format!("* {}\n* {sibling}\n* records/./mine\n* dangling\n", mine.display());
    fs::write(root.path().join(LIST), read(&root, LIST) + &lines).unwrap();

    remove_all(&root);
    let folder = OutputFolder::open(root.path()).unwrap();
    for name in ["report.md", "records/mine", "records/new", "dangling", &sibling] {
        folder.adopt(name);
        assert!(matches!(folder.write(name, OURS), Err(FolderError::Foreign { .. })), "{name}");
    }
    assert!(mine.exists() && root.path().join("report.md").is_symlink());
    assert_eq!(outside.path().read_dir().unwrap().count(), 1);
}

#[test]
fn a_file_of_the_user_with_the_name_of_the_list_is_refused() {
    let root = tempfile::tempdir().unwrap();
    fs::write(root.path().join(LIST), "mine").unwrap();
    assert!(matches!(OutputFolder::open(root.path()), Err(FolderError::Foreign { .. })));
}

#[test]
fn after_a_kill_at_any_step_the_next_command_knows_all_files() {
    for steps in 1..=3 {
        let root = written(&["records/a"]);
        let folder = OutputFolder::open(root.path()).unwrap();
        let fill = |mut file: &File| file.write_all(b"new").and_then(|()| Digest::of(&b"new"[..]));
        let staged = folder.stage("records/a", USUAL_MODE, fill).unwrap();
        if steps >= 2 {
            folder.announce(staged.name, staged.digest).unwrap();
        }
        match steps {
            3 => drop(folder.place(staged).unwrap()),
            _ => drop(staged.draft.keep().unwrap()),
        }
        // A killed command does not sort its list.
        folder.list().journal = None;
        drop(folder);

        OutputFolder::open(root.path()).unwrap().remove("records/a").unwrap();
        assert_eq!(root.path().read_dir().unwrap().count(), 0, "after {steps} steps");
    }
}

#[test]
fn a_script_is_executable_and_a_private_file_has_no_digest() {
    let root = tempfile::tempdir().unwrap();
    let files = [("rollout.sh", Content::Script(b"exit")), ("secret", Content::Private(b"1234"))];
    OutputFolder::open(root.path()).unwrap().write_all(&files).unwrap();
    let mode = |name| fs::metadata(root.path().join(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode("rollout.sh") & 0o700, mode("secret")), (0o700, 0o600));
    assert!(read(&root, LIST).ends_with("\n* secret\n"));
}

#[test]
fn a_snapshot_brings_back_the_files_and_their_list() {
    let root = written(&["changed", "removed", "edited"]);
    fs::write(root.path().join("edited"), "mine").unwrap();
    let all = || [LIST, "changed", "removed", "edited"].map(|name| read(&root, name));
    let before = all();
    let folder = OutputFolder::open(root.path()).unwrap();
    let snapshot = folder.snapshot().unwrap();
    folder.adopt("edited");
    ["changed", "edited", "added"].iter().for_each(|name| folder.write(name, Content::Text("new")).unwrap());
    folder.remove("removed").unwrap();
    folder.restore(&snapshot).unwrap();
    drop(folder);
    assert_eq!(all(), before);
    assert!(!root.path().join("added").exists());
}

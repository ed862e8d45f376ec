//! Runs single containers, whose images are made of a C program and its libraries.

use crate::stage::{compiled, natively, script_output};
use firedrill_binary::{Command, Exit, Mount, Sandbox, Source, run_container};
use firedrill_containers::images::{Config, Entry, Image, Kind};
use std::path::Path;
use std::sync::Arc;

const ANSWERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/container.txt");

fn libraries_of(program: &Path) -> Vec<String> {
    let listing = std::process::Command::new("ldd").arg(program).output().unwrap().stdout;
    String::from_utf8_lossy(&listing)
        .split_whitespace()
        .filter(|it| it.starts_with('/'))
        .map(Into::into)
        .collect()
}

fn file(path: &Path) -> Entry {
    Entry::new(Kind::File { content: path.to_owned(), size: path.metadata().unwrap().len() }, 0o755)
}

fn folder() -> Entry {
    Entry::new(Kind::Directory(Arc::default()), 0o755)
}

/// The entry of an image at a path. Missing ones become folders.
fn entry<'a>(sandbox: &'a mut Sandbox, path: &str) -> &'a mut Entry {
    path.split('/').skip(1).fold(&mut Arc::make_mut(&mut sandbox.image).root, |parent, name| {
        let Kind::Directory(entries) = &mut parent.kind else { panic!("{path} leads through a file") };
        Arc::make_mut(entries).entry(name.into()).or_insert_with(folder)
    })
}

/// A container whose image has this file as `/program`, and its libraries.
pub fn sandbox_of(program: &Path) -> Sandbox {
    let mut sandbox =
        Sandbox::new(Arc::new(Image::new(String::new(), Config::default(), folder())), "box".into());
    *entry(&mut sandbox, "/program") = file(program);
    libraries_of(program).iter().for_each(|path| *entry(&mut sandbox, path) = file(path.as_ref()));
    sandbox
}

fn sandbox() -> Sandbox {
    sandbox_of(&compiled("container", &[]))
}

/// The output of `/program`, followed by the reason if it does not succeed.
pub fn output(sandbox: &Sandbox, arguments: &[&str]) -> String {
    let command = Command::new(["/program"].iter().chain(arguments).copied());
    let mut text = String::new();
    match run_container(sandbox, &command, 1, &mut |_, bytes| text += &String::from_utf8_lossy(bytes)) {
        Ok(Exit::Code(0)) => text,
        Ok(exit) => format!("{text}{exit}"),
        Err(error) => format!("{text}{error}"),
    }
}

fn volume(target: &str, copies_image: bool) -> Mount {
    Mount::new(Source::Volume { name: target.into(), copies_image }, target)
}

fn text_at(target: &str, text: &str) -> Mount {
    Mount::new(Source::File { content: text.into(), mode: 0o644, user: 0, group: 0 }, target)
}

#[test]
fn users_permissions_mounts_and_process_1_behave_as_on_linux() {
    let mut sandbox = sandbox();
    let memory = Mount::new(Source::Tmpfs { mode: 0o750, user: 5, group: 6 }, "/memory");
    sandbox.mounts = vec![volume("/fixed", true), volume("/volume", true), text_at("/bound", ""), memory];
    sandbox.mounts[0].is_read_only = true;
    let simulated = output(&sandbox, &[]);
    let recorded = std::fs::read_to_string(ANSWERS).unwrap();
    let differences: Vec<_> =
        simulated.lines().zip(recorded.lines()).filter(|(one, other)| one != other).collect();
    assert!(simulated == recorded, "{differences:#?}");
}

#[test]
#[ignore = "needs root, to make namespaces and to change users"]
fn linux_gives_the_recorded_answers() {
    let root = tempfile::tempdir().unwrap();
    let program = compiled("container", &[]);
    let arguments =
        [[root.path(), &program].map(|it| it.display().to_string()).into(), libraries_of(&program)].concat();
    let answers =
        script_output("container", &["--mount", "--net", "--pid", "--fork"], &arguments, "root and setpriv");
    if std::env::var_os("FIREDRILL_WRITE_ANSWERS").is_some() {
        std::fs::write(ANSWERS, &answers).unwrap();
    }
    assert_eq!(answers, std::fs::read_to_string(ANSWERS).unwrap());
}

#[test]
fn a_static_program_needs_no_other_file_and_a_dynamic_one_gets_no_loader_from_the_host() {
    let bare = compiled("bare", &["-static", "-no-pie", "-nostdlib", "-fno-stack-protector"]);
    let mut sandbox = sandbox_of(&bare);
    assert_eq!(output(&sandbox, &[]).lines().collect::<Vec<_>>(), natively(&bare));
    *entry(&mut sandbox, "/program") = file(&compiled("container", &[]));
    assert_eq!(output(&sandbox, &["who"]), "the program, or the interpreter that it names, does not exist");
}

#[test]
fn the_user_gets_the_groups_and_the_home_that_the_container_lists() {
    let mut sandbox = sandbox();
    sandbox.mounts = vec![
        text_at("/etc/passwd", "db:x:70:71::/db:/bin/sh\r\n"),
        text_at("/etc/group", "ssl:x:9:a,db\nlog:x:4:\n"),
    ];
    for (user, group, groups, home) in
        [("db", 71, "9 71", "/db"), ("70:log", 4, "4", "/db"), ("1001", 0, "0", "/")]
    {
        sandbox.user = user.into();
        let text = output(&sandbox, &["cat", "/proc/1/status", "/proc/1/environ"]);
        for part in [
            format!("Gid:\t{group}\t"),
            format!("Groups:\t{groups} \n"),
            format!("\nHOME={home}\0HOSTNAME=box\0PATH="),
        ] {
            assert!(text.contains(&part), "{part:?} is not in {text:?}");
        }
    }
}

#[test]
fn capabilities_and_limits_are_those_of_the_sandbox() {
    let mut sandbox = sandbox();
    sandbox.added_capabilities = vec!["cap_net_admin".into()];
    sandbox.dropped_capabilities = vec!["ALL".into()];
    sandbox.memory_limit = Some(1 << 20);
    sandbox.cpu_limit = Some(1_500);
    sandbox.has_read_only_root = true;
    assert!(output(&sandbox, &["who"]).contains("capabilities 1000 1000 0"));
    let text = output(&sandbox, &["cat", "/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/cpu.max", "/etc/mtab"]);
    assert!(text.starts_with("1048576\n150000 100000\noverlay / overlay ro,"), "{text}");
}

#[test]
fn an_empty_volume_copies_the_image_and_a_bind_mount_has_a_fixed_owner() {
    let mut sandbox = sandbox();
    let host = tempfile::tempdir().unwrap();
    for path in ["/copied", "/copied/sub", "/empty", "/empty/sub"] {
        entry(&mut sandbox, path).user = 70;
    }
    *entry(&mut sandbox, "/link") = Entry::new(Kind::Symlink("/copied".into()), 0o777);
    let bind = |name: &str, target| Mount::new(Source::Bind(host.path().join(name)), target);
    sandbox.mounts =
        vec![bind("none", "/host/in"), bind("", "/host"), volume("/link", true), volume("/empty", false)];
    let text =
        output(&sandbox, &["look", "/copied", "/copied/sub", "/empty", "/empty/sub", "/host", "/host/in"]);
    let owners: Vec<_> = text.lines().filter_map(|line| line.rsplit(' ').next()).collect();
    assert_eq!(owners, ["70:0", "70:0", "0:0", "0:0", "1000:1000", "0:0"]);
    assert_eq!(host.path().read_dir().unwrap().count(), 0);
}

#[test]
fn a_bound_folder_keeps_an_owner_who_does_not_own_the_project() {
    use std::os::unix::fs::{MetadataExt, chown};
    let host = tempfile::tempdir().unwrap();
    // Only root can do this, and only root needs to.
    let _ = chown(host.path(), Some(1001), None);
    let real = host.path().metadata().unwrap();
    for (project_owner, shown) in
        [(0, format!("{}:{}", real.uid(), real.gid())), (real.uid(), "1000:1000".into())]
    {
        let mut sandbox = sandbox();
        sandbox.project_owner = Some(project_owner);
        sandbox.mounts = vec![Mount::new(Source::Bind(host.path().into()), "/host")];
        assert_eq!(output(&sandbox, &["look", "/host"]).split_whitespace().last(), Some(&*shown));
    }
}

#[test]
fn a_container_that_cannot_start_says_why() {
    let fails = |change: fn(&mut Sandbox), reason: &str| {
        let mut sandbox = sandbox();
        change(&mut sandbox);
        let text = output(&sandbox, &["who"]);
        assert!(text.starts_with(reason), "{text}");
    };
    fails(|it| it.user = "db".into(), "the container's /etc/passwd has no `db`");
    fails(|it| it.groups.push("log".into()), "the container's /etc/group has no `log`");
    fails(|it| it.added_capabilities.push("FLY".into()), "Linux has no capability `FLY`");
    fails(|it| it.working_directory = "/program".into(), "the working directory /program is not a folder");
    fails(
        |it| it.mounts.push(volume("/program", true)),
        "nothing can be mounted at /program: a folder cannot",
    );
    fails(|it| it.mounts.push(volume("/etc/..", true)), "nothing can be mounted at /etc/..: it is the root");
    fails(
        |it| {
            it.has_init = true;
            entry(it, "/program").mode = 0o644;
        },
        "Permission denied",
    );
}

//! Programs reach neither the host's network nor its files, and end with the supervisor.

use crate::containers::{output, sandbox_of};
use crate::stage::{Stage, compiled, privileged, program};
use firedrill_binary::{Mount, Source};
use std::io::{BufRead, BufReader, ErrorKind};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::{Command, Stdio};

/// Runs a program that tries to reach this port and the files of this folder, until it has tried everything.
fn try_to_escape(port: u16, folder: &Path) -> Stage {
    let file = folder.join("file");
    let path = folder.to_str().unwrap();
    let mut escaping =
        program(&compiled("odd", &[]), &["escape", &port.to_string(), file.to_str().unwrap(), path]);
    escaping.mounts.push((folder.to_owned(), folder.to_owned()));
    let mut stage = Stage::with(vec![escaping], 1, privileged(&[0]));
    stage.until(1_000).when("waiting");
    stage
}

/// The processes whose parent is a thread of this process.
fn children_of(process: u32) -> Vec<String> {
    let parent_of = |stat: &str| stat.rsplit_once(") ")?.1.split(' ').nth(1)?.parse::<u32>().ok();
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let is_child = |path: &Path| {
        std::fs::read_to_string(path.join("stat")).is_ok_and(|stat| parent_of(&stat) == Some(process))
    };
    processes
        .filter(|entry| is_child(&entry.path()))
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect()
}

fn names_in(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

#[test]
fn a_program_reaches_no_socket_and_changes_no_file_of_the_host() {
    stays_inside(|port, folder| try_to_escape(port, folder).lines());
}

#[test]
fn root_in_a_container_reaches_no_socket_and_changes_no_file_of_the_host() {
    stays_inside(|port, folder| {
        let mut sandbox = sandbox_of(&compiled("odd", &[]));
        sandbox.added_capabilities.push("ALL".into());
        sandbox.mounts.push(Mount::new(Source::Bind(folder.to_owned()), "/host"));
        let text = output(&sandbox, &["escape", &port.to_string(), "/host/file", "/host"]);
        // The last line says that the program never ends.
        text.rsplit_once('\n').unwrap().0.lines().map(Into::into).collect()
    });
}

#[test]
fn a_container_sees_no_file_of_the_host_beside_its_bind_mounts() {
    let folder = tempfile::tempdir().unwrap();
    let inside = folder.path().join("inside");
    let outside = folder.path().join("outside");
    std::fs::create_dir(&inside).unwrap();
    std::fs::write(inside.join("file"), "inside").unwrap();
    std::fs::write(&outside, "outside").unwrap();
    std::os::unix::fs::symlink(&outside, inside.join("absolute")).unwrap();
    std::os::unix::fs::symlink("../outside", inside.join("relative")).unwrap();
    let mut sandbox = sandbox_of(&compiled("container", &[]));
    sandbox.mounts.push(Mount::new(Source::Bind(inside), "/m"));
    let words = ["cat", "/m/file", "/m/absolute", "/m/relative", "/m/../outside", outside.to_str().unwrap()];
    assert_eq!(output(&sandbox, &words), "inside");
}

/// Checks the lines of a program that tries to reach a port and a folder, and that nothing has arrived there.
fn stays_inside(run: fn(u16, &Path) -> Vec<String>) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("file"), "old text").unwrap();
    let (tcp, udp) = std::iter::repeat_with(|| TcpListener::bind("127.0.0.1:0").unwrap())
        .find_map(|tcp| UdpSocket::bind(tcp.local_addr().unwrap()).ok().map(|udp| (tcp, udp)))
        .unwrap();
    let port = tcp.local_addr().unwrap().port();
    let [group, broadcast] = [[239, 77, 0, 77], [127, 255, 255, 255]].map(Ipv4Addr::from);
    let for_many = [group, broadcast].map(|ip| UdpSocket::bind((ip, port)).unwrap());
    for_many[0].join_multicast_v4(&group, &Ipv4Addr::LOCALHOST).unwrap();
    let unix = UnixListener::bind(folder.path().join("socket")).unwrap();
    let lines = run(port, folder.path());

    let results: Vec<String> = lines.iter().map(|line| line.rsplit(' ').next().unwrap().to_owned()).collect();
    // The connections are refused, the address, the packets and the datagrams stay inside, the host's Unix socket does not
    // exist, and the file is a copy.
    assert_eq!(
        results,
        ["111", "1", "32", "1", "28", "1", "1", "111", "1", "2", "3", "text'", "0", "waiting"]
    );
    assert!(!std::fs::read_to_string("/proc/net/fib_trie").unwrap_or_default().contains("127.77.0.77"));
    for socket in &for_many {
        socket.set_nonblocking(true).unwrap();
        assert_eq!(socket.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    }
    assert!(lines.contains(&"text 'few text'".to_owned()));
    [tcp.set_nonblocking(true), udp.set_nonblocking(true), unix.set_nonblocking(true)]
        .into_iter()
        .for_each(Result::unwrap);
    let arrivals = [tcp.accept().map(drop), udp.recv(&mut [0]).map(drop), unix.accept().map(drop)];
    assert!(
        arrivals
            .iter()
            .all(|arrival| arrival.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock))
    );
    assert_eq!(std::fs::read_to_string(folder.path().join("file")).unwrap(), "old text");
    assert_eq!(names_in(folder.path()), ["file", "socket"]);
}

/// The process that the next test kills.
#[test]
#[ignore = "started by guests_end_when_the_supervisor_is_killed_and_the_next_run_removes_its_folder"]
fn supervise_until_the_input_ends() {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    std::fs::write(folder.path().join("file"), "old text").unwrap();
    let _stage = try_to_escape(9, folder.path());
    drop(folder);
    println!("\nrunning");
    std::io::stdin().read_line(&mut String::new()).unwrap();
}

#[test]
fn guests_end_when_the_supervisor_is_killed_and_the_next_run_removes_its_folder() {
    let temporary = tempfile::tempdir().unwrap();
    let supervisor = || {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--ignored", "--exact", "containment::supervise_until_the_input_ends", "--nocapture"]);
        command.env("TMPDIR", temporary.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
    };
    let mut first = supervisor();
    assert!(BufReader::new(first.stdout.as_mut().unwrap()).lines().any(|line| line.unwrap() == "running"));
    let guests = children_of(first.id());
    assert_eq!(guests.len(), 3, "the blank process, the program and its child");
    for guest in &guests {
        assert_eq!(
            names_in(Path::new(&format!("/proc/{guest}/fd"))),
            [""; 0],
            "a guest has no real socket or file"
        );
    }
    first.kill().unwrap();
    first.wait().unwrap();
    let runs = |guest: &String| {
        std::fs::read_to_string(format!("/proc/{guest}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
    };
    assert!((0..1_000_000).any(|_| !guests.iter().any(runs)), "{guests:?} still run");

    assert_eq!(names_in(temporary.path()).len(), 1);
    let users_own = temporary.path().join("firedrill-run-results");
    std::fs::create_dir(&users_own).unwrap();
    assert!(supervisor().wait_with_output().unwrap().status.success());
    std::fs::remove_dir(users_own).expect("the user's folder of a similar name is still there");
    assert_eq!(names_in(temporary.path()), [""; 0]);
}

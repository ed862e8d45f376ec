//! Runs the clients against real servers on loopback, and compares them with the real libraries.

mod etcd;
mod guarded;
mod loopback;
mod mysql;
mod postgresql;
mod redis;
mod transactions;

use crate::{Action, Address, Cause, Login, Operation, Reply, Request, Role, SessionSettings};
use loopback::Loopback;
use serde_json::{Value, json};
use std::fs::{File, Permissions};
use std::io::Write;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

/// The clients in Python that come with Firedrill.
const LIBRARIES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../plan/deployments/clients");
const NOBODY: u32 = 65_534;

/// A server with a folder and a port of its own.
struct Server {
    folder: TempDir,
    address: Address,
    process: Option<Child>,
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

#[expect(clippy::disallowed_methods, reason = "real servers run in real time")]
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let has_held = (0..600).any(|_| {
        holds() || {
            std::thread::sleep(Duration::from_millis(100));
            false
        }
    });
    assert!(has_held, "it never happened that {what}");
}

fn output_of(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

impl Server {
    fn new() -> Server {
        let folder = tempfile::tempdir().unwrap();
        std::fs::set_permissions(folder.path(), Permissions::from_mode(0o777)).unwrap();
        Server { folder, address: Address { host: "127.0.0.1".to_owned(), port: free_port() }, process: None }
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.folder.path().join(name), text).unwrap();
    }

    /// A command in the server's folder, in which `PORT` and `FOLDER` are replaced. Databases refuse to run as root.
    fn command(&self, program: impl AsRef<Path>, arguments: &str) -> Command {
        let arguments = arguments.replace("PORT", &self.address.port.to_string());
        let mut command = Command::new(program.as_ref());
        command.args(arguments.replace("FOLDER", self.folder.path().to_str().unwrap()).split_whitespace());
        if self.folder.path().metadata().unwrap().uid() == 0 {
            command.uid(NOBODY).gid(NOBODY);
        }
        command.current_dir(self.folder.path());
        command
    }

    /// Starts the server, and waits until a client with these settings learns its role.
    fn start(&mut self, program: impl AsRef<Path>, arguments: &str, settings: &SessionSettings) {
        let log = self.folder.path().join("log");
        let file = File::create(&log).unwrap();
        let mut command = self.command(program, arguments);
        command.stdout(file.try_clone().unwrap()).stderr(file);
        let process =
            self.process.insert(command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}")));
        eventually("the server started", || {
            assert!(process.try_wait().unwrap().is_none(), "{}", std::fs::read_to_string(&log).unwrap());
            let role = Loopback::new(settings.clone()).ask(Request::Role(self.address.clone()));
            role.inspect_err(|failure| println!("not started: {}", failure.reason)).is_ok()
        });
    }

    fn role(&self, settings: &SessionSettings) -> Role {
        match Loopback::new(settings.clone()).ask(Request::Role(self.address.clone())) {
            Ok(Reply::Role(role, _)) => role,
            other => panic!("{other:?}"),
        }
    }

    /// The values of the list in the server's own copy.
    fn own_list(&self, settings: &SessionSettings) -> Option<Reply> {
        let read = Operation { key: "list".to_owned(), action: Action::ReadList };
        Loopback::new(settings.clone()).ask(Request::ReadAt(self.address.clone(), read)).ok()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process
            && matches!(process.try_wait(), Ok(None))
        {
            // After SIGKILL, PostgreSQL would leave its shared memory behind.
            let _ = Command::new("sh").arg("-c").arg(format!("kill {}", process.id())).status();
            let _ = process.wait();
        }
    }
}

/// What [`assert_agrees`] leaves in the list.
fn final_list() -> Option<Reply> {
    Some(Reply::List(vec!["9...".to_owned(), "10..".to_owned()]))
}

/// All kinds of operations, on keys that exist and on keys that do not, with their replies.
fn operations() -> Vec<(&'static str, Action, Reply)> {
    let text = str::to_owned;
    let cas =
        |expected: Option<&str>, value| Action::Cas { expected: expected.map(text), value: text(value) };
    let value = |value: &str| Reply::Value(Some(text(value)));
    vec![
        ("list", Action::ReadList, Reply::List(Vec::new())),
        ("register", Action::Read, Reply::Value(None)),
        ("register", cas(Some("1"), "2"), Reply::Mismatch),
        ("register", cas(None, "3"), Reply::Done),
        ("register", cas(None, "4"), Reply::Mismatch),
        ("register", cas(Some("3"), "5"), Reply::Done),
        ("register", cas(Some("3"), "6"), Reply::Mismatch),
        ("register", Action::Read, value("5")),
        ("register", Action::Write(text("7")), Reply::Done),
        ("register", Action::Read, value("7")),
        ("register", Action::Remove, Reply::Done),
        ("register", Action::Remove, Reply::Done),
        ("register", Action::Read, Reply::Value(None)),
        ("large", Action::Write("8".repeat(70_000)), Reply::Done),
        ("large", Action::Read, value(&"8".repeat(70_000))),
        ("list", Action::Append(text("9...")), Reply::Done),
        ("list", Action::Append(text("10..")), Reply::Done),
        ("list", Action::ReadList, final_list().unwrap()),
    ]
}

/// Lets a client program in Python carry out operations, and returns its answers.
fn answers_of(program: &Path, variables: &[(&str, String)], operations: &[(&str, Action)]) -> Vec<String> {
    let mut command = Command::new("/usr/bin/python3");
    command.arg("-B").arg(program).env("PYTHONPATH", LIBRARIES).envs(variables.iter().cloned());
    let mut input = tempfile::NamedTempFile::new().unwrap();
    for (key, action) in operations {
        let mut line = json!({ "op": action.name(), "key": format!("{key}-of-library"), "timeout": 60 });
        match action {
            Action::Append(value) | Action::Write(value) => line["value"] = json!(value),
            Action::Cas { expected, value } => {
                line["expected"] = json!(expected);
                line["value"] = json!(value);
            }
            _ => {}
        }
        writeln!(input, "{line}").unwrap();
    }
    output_of(command.stdin(Stdio::from(input.reopen().unwrap()))).lines().map(str::to_owned).collect()
}

fn shipped(name: &str) -> PathBuf {
    Path::new(LIBRARIES).join(name)
}

/// Checks that the built-in client and a real library get the same and the right replies.
fn assert_agrees(settings: &SessionSettings, program: &Path, variables: &[(&str, String)]) {
    let actions: Vec<(&str, Action)> =
        operations().into_iter().map(|(key, action, _)| (key, action)).collect();
    let answers = answers_of(program, variables, &actions);
    let mut client = Loopback::new(settings.clone());
    assert_eq!(answers.len(), actions.len());
    for ((key, action, reply), answer) in operations().into_iter().zip(answers) {
        let of_library =
            match (answer.strip_prefix("ok ").map(serde_json::from_str).and_then(Result::ok), &action) {
                (Some(Value::Bool(false)), _) => Reply::Mismatch,
                (Some(list), Action::ReadList) => Reply::List(serde_json::from_value(list).unwrap()),
                (Some(value), Action::Read) => Reply::Value(serde_json::from_value(value).unwrap()),
                (Some(_), _) => Reply::Done,
                (None, _) => panic!("the library answered `{answer}`"),
            };
        assert_eq!(of_library, reply, "the library's {}", action.name());
        assert_eq!(client.ask(Request::Perform(Operation { key: key.to_owned(), action })), Ok(reply));
    }
}

/// Checks that a write with this login certainly fails, with a denial that has these words and no password.
fn assert_denied(settings: &SessionSettings, login: Login, words: &str) {
    let mut client = Loopback::new(SessionSettings { login: login.clone(), ..settings.clone() });
    let failure = client.ask(super::write()).unwrap_err();
    assert!(failure.cause == Cause::Denied && failure.reason.contains(words), "{failure:?}");
    assert!(
        !client.may_have_written()
            && (login.password.is_empty() || !failure.reason.contains(&login.password))
    );
}

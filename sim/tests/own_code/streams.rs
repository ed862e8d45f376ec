//! Tests servers that speak their own protocol over streams. The first server is the example from the first release's
//! manual.

use super::{Nobody, with_fault};
use firedrill::own::{Client, Drill, Env, Failure, Op, Outcome, Role, net};
use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

const CRASH: &str = r#"{
  "version": 1, "name": "mine/crash", "story": "The server is killed under load and restarted.",
  "system": { "own": { "servers": ["one"] } },
  "workload": { "append": { "clients": 3, "rate": "60/s", "op_timeout": "500ms" } },
  "duration": "20s",
  "faults": [{ "crash": { "target": "primary", "at": "5s..7s", "restart_after": "1s" } }],
  "expect": ["rto.max <= 2s", "rpo.writes_max == 0", "linearizable"],
  "seeds": "1..20"
}"#;

/// Keeps lists: a line "append KEY VALUE" or "read KEY" is answered with the list, and the connection ends.
async fn serve(env: Env) -> io::Result<()> {
    let listener = net::TcpListener::bind(("0.0.0.0", env.address().port())).await?;
    env.announce_role(Role::Primary);
    env.announce_writable(true);
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::task::spawn_local(answer(env.clone(), stream));
    }
}

async fn answer(env: Env, mut stream: net::TcpStream) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new(&mut stream).read_line(&mut line).await?;
    let words: Vec<&str> = line.split_whitespace().collect();
    let list = {
        // Files survive a crash; a list in memory would not, and the drill would say how many writes that costs.
        let files = env.files();
        let key = words.get(1).copied().unwrap_or_default();
        let mut files = files.borrow_mut();
        let list = files.entry(key.to_owned()).or_default();
        if let ["append", _, value] = words[..] {
            list.extend_from_slice(format!("{value} ").as_bytes());
        }
        list.clone()
    };
    stream.write_all(&list).await?;
    stream.write_all(b"\n").await
}

struct Lists(Env);

impl Client for Lists {
    async fn call(&mut self, op: Op) -> Outcome {
        let server = self.0.servers()[0].1;
        let (to, line) = match &op {
            Op::Append { key, value, .. } => (server, format!("append {} {value}\n", key.0)),
            Op::Read { key } => (server, format!("read {}\n", key.0)),
            Op::ReadAt { node, key } => (*node, format!("read {}\n", key.0)),
            _ => return Outcome::Fail(Failure::Rejected),
        };
        let Ok(mut stream) = net::TcpStream::connect(to).await else {
            return Outcome::Fail(Failure::Unreachable);
        };
        let mut list = String::new();
        let asked = stream.write_all(line.as_bytes()).await;
        match (asked, stream.read_to_string(&mut list).await) {
            (Ok(()), Ok(1..)) if matches!(op, Op::Append { .. }) => Outcome::Done,
            (Ok(()), Ok(1..)) => {
                Outcome::List(list.split_whitespace().filter_map(|value| value.parse().ok()).collect())
            }
            // It was sent, and nothing came back: it may have happened.
            _ => Outcome::Unknown(Failure::Disconnected),
        }
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_server_on_streams_survives_a_crash() {
    Drill::text(CRASH, "crash", serve, Lists).hold("1..3");
}

/// `two` says a word on a half of its stream, and another on the whole stream; `one` sends back what it hears until the end.
async fn echo(env: Env, heard: Rc<RefCell<String>>) -> io::Result<()> {
    if env.name() == "one" {
        let listener = net::TcpListener::bind(env.address()).await?;
        let (mut stream, _) = listener.accept().await?;
        let (mut read, mut write) = stream.split();
        tokio::io::copy(&mut read, &mut write).await?;
        return std::future::pending().await;
    }
    let mut stream = net::TcpStream::connect(env.servers()[0].1).await?;
    let (mut read, mut write) = stream.split();
    let mut word = [0; 4];
    write.write_all(b"half").await?;
    read.read_exact(&mut word).await?;
    heard.borrow_mut().push_str(&String::from_utf8_lossy(&word));
    stream.write_all(b"full").await?;
    stream.read_exact(&mut word).await?;
    heard.borrow_mut().push_str(&String::from_utf8_lossy(&word));
    std::future::pending().await
}

#[test]
fn a_stream_that_was_split_for_a_while_stays_open() {
    let heard = Rc::new(RefCell::new(String::new()));
    let seen = heard.clone();
    Drill::text(&with_fault(""), "crash.json", move |env| echo(env, seen.clone()), |_| Nobody).run("1");
    assert_eq!(*heard.borrow(), "halffull");
}

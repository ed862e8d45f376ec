//! Sends serializable messages between processes, for users who do not want to test a wire protocol of their own.

use super::Env;
use super::net::{TcpListener, TcpStream, ToSocketAddrs};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::{Failure, Outcome};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::any::type_name;
use std::cell::RefCell;
use std::fmt::Display;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Begins a message that names its type. No JSON text does.
const TYPED: u8 = b'#';

type Answering = Pin<Box<dyn Future<Output = io::Result<Vec<u8>>>>>;
type Handler = Rc<dyn Fn(Vec<u8>) -> Answering>;

/// What a process has left with its [`Env`]. The world drops it with the process, because it may hold that `Env` itself.
#[derive(Default)]
pub(super) struct Hooks {
    /// Announces whether the process leads.
    pub(super) leads: RefCell<Option<Box<dyn Fn()>>>,
    /// By the type of message.
    handlers: RefCell<FlatMap<&'static str, Handler>>,
}

impl Hooks {
    pub(super) fn clear(&self) {
        self.leads.take();
        self.handlers.take();
    }
}

impl Env {
    /// Registers a handler for messages of one type, which other processes send with [`Env::call`]. The handler is
    /// usually a method of `state`, as in `env.handle(&raft, Raft::vote)`. Call [`Env::serve`] afterwards, which starts
    /// listening and answers all other messages.
    pub fn handle<S, Q, A, E>(&self, state: &S, answer: impl AsyncFn(&S, Q) -> Result<A, E> + 'static)
    where
        S: Clone + 'static,
        Q: DeserializeOwned + 'static,
        A: Serialize + 'static,
        E: Display + 'static,
    {
        let state = state.clone();
        let answer = Rc::new(answer);
        let handler = move |message: Vec<u8>| -> Answering {
            let state = state.clone();
            let answer = answer.clone();
            Box::pin(async move {
                let Some(message) = read(&message) else { return Ok(Vec::new()) };
                let answer = answer(&state, message).await;
                Ok(serde_json::to_vec(&answer.map_err(|error| error.to_string()))?)
            })
        };
        self.hooks().handlers.borrow_mut().insert(type_name::<Q>(), Rc::new(handler));
    }

    /// Sends a message to a process that [handles](Env::handle) its type, and returns the reply.
    ///
    /// # Errors
    /// Fails as [`Env::ask`] does. If the handler returns an error, the kind is `Other` and the text is that of the
    /// handler's error.
    pub async fn call<A: DeserializeOwned, Q: Serialize>(
        &self,
        server: impl ToSocketAddrs,
        message: Q,
    ) -> io::Result<A> {
        let mut text = vec![TYPED];
        text.extend_from_slice(type_name::<Q>().trim_start_matches('&').as_bytes());
        text.push(b'\n');
        serde_json::to_writer(&mut text, &message)?;
        exchange::<Result<A, String>>(server, &text).await?.map_err(io::Error::other)
    }

    /// Answers every message that other processes send to this one with [`Env::ask`], concurrently. This returns only
    /// on an error.
    ///
    /// # Errors
    /// Fails if something else already listens at the address of this process.
    pub async fn serve<Q, A, F>(&self, answer: impl Fn(Q) -> F + 'static) -> io::Result<()>
    where
        Q: DeserializeOwned + 'static,
        A: Serialize + 'static,
        F: Future<Output = A> + 'static,
    {
        let listener = TcpListener::bind(self.address()).await?;
        let answer = Rc::new(answer);
        loop {
            let (stream, _) = listener.accept().await?;
            tokio::task::spawn_local(answer_one(self.hooks().clone(), stream, answer.clone()));
        }
    }

    /// Sends a message to a process that [serves](Env::serve), and returns its reply. Both are encoded as JSON, and
    /// each call uses a new connection.
    ///
    /// # Errors
    /// After `ConnectionRefused`, the message was certainly not received. After any other error it may have had an
    /// effect. `InvalidData` means that the reply has another type.
    pub async fn ask<A: DeserializeOwned>(
        &self,
        server: impl ToSocketAddrs,
        message: &impl Serialize,
    ) -> io::Result<A> {
        exchange(server, &serde_json::to_vec(message)?).await
    }

    /// Calls [`Env::ask`] on a server that replies with an [`Outcome`]. If no reply comes, the operation counts as
    /// failed only if the connection was refused. Otherwise its outcome is unknown.
    pub async fn ask_outcome(&self, server: impl ToSocketAddrs, message: &impl Serialize) -> Outcome {
        match self.ask(server, message).await {
            Ok(outcome) => outcome,
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                Outcome::Fail(Failure::Unreachable)
            }
            Err(_) => Outcome::Unknown(Failure::Disconnected),
        }
    }
}

async fn exchange<A: DeserializeOwned>(server: impl ToSocketAddrs, message: &[u8]) -> io::Result<A> {
    let mut stream = TcpStream::connect(server).await?;
    stream.write_all(message).await?;
    stream.shutdown().await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    if answer.is_empty() {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(serde_json::from_slice(&answer)?)
}

async fn answer_one<Q, A, F>(
    hooks: Rc<Hooks>,
    mut stream: TcpStream,
    answer: Rc<impl Fn(Q) -> F>,
) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Serialize,
    F: Future<Output = A>,
{
    let mut message = Vec::new();
    stream.read_to_end(&mut message).await?;
    let answer = if message.first() == Some(&TYPED) {
        answer_typed(&hooks, message).await?
    } else {
        let Some(message) = read(&message) else { return Ok(()) };
        serde_json::to_vec(&answer(message).await)?
    };
    stream.write_all(&answer).await
}

async fn answer_typed(hooks: &Hooks, mut message: Vec<u8>) -> io::Result<Vec<u8>> {
    let Some(end) = message.iter().position(|byte| *byte == b'\n') else { return Ok(Vec::new()) };
    let rest = message.split_off(end + 1);
    let name = String::from_utf8_lossy(&message[1..end]);
    let handler = hooks.handlers.borrow().get(&*name).cloned();
    handler
        .unwrap_or_else(|| panic!("this server does not handle {name}: call Env::handle before Env::serve"))(
        rest,
    )
    .await
}

/// A message, or nothing if its sender ended before all was sent.
fn read<Q: DeserializeOwned>(message: &[u8]) -> Option<Q> {
    match serde_json::from_slice(message) {
        Ok(message) => Some(message),
        Err(error) if error.is_eof() => None,
        Err(error) => {
            panic!("this server expects other messages: {error}: {}", String::from_utf8_lossy(message))
        }
    }
}

//! Speaks with the engine through its socket. HTTP 1.0 keeps replies free of chunks, and lets a stream end with its connection.

use crate::docker::Result;
use serde_json::Value;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

/// An engine that takes longer for one request is taken for stuck.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(60);

pub(crate) type Stream = BufReader<UnixStream>;

#[derive(Clone)]
pub(crate) struct Api {
    socket: PathBuf,
}

impl Api {
    /// Finds the engine that `docker` would use, without connecting to it.
    pub(crate) fn find() -> Result<Api> {
        let of_context = || {
            let arguments = ["context", "inspect", "--format", "{{.Endpoints.docker.Host}}"];
            let output = Command::new("docker").args(arguments).stdin(Stdio::null()).output().ok()?;
            output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
        };
        let host = std::env::var("DOCKER_HOST").ok().filter(|host| !host.is_empty()).or_else(of_context);
        Api::at(host.as_deref().unwrap_or("unix:///var/run/docker.sock"))
    }

    fn at(host: &str) -> Result<Api> {
        let scheme = host.split_once("://").map_or("tcp", |(scheme, _)| scheme);
        let remote = || {
            format!(
                "Docker is reached by {scheme}, so its engine may be remote, and drills run only on a local one. Set DOCKER_HOST \
                 to the `unix://` socket of this machine's engine"
            )
        };
        Ok(Api { socket: host.strip_prefix("unix://").ok_or_else(remote)?.into() })
    }

    pub(crate) fn host(&self) -> String {
        format!("unix://{}", self.socket.display())
    }

    /// Sends a request, and returns the stream of its reply. Reading from that has no time limit.
    pub(crate) fn open(&self, method: &str, path: &str, body: &Value) -> Result<Stream> {
        let stream = self.send(method, path, body)?;
        stream.get_ref().set_read_timeout(None).map_err(|error| self.unreachable(&error))?;
        Ok(stream)
    }

    pub(crate) fn call(&self, method: &str, path: &str, body: &Value) -> Result<Value> {
        let mut bytes = Vec::new();
        self.send(method, path, body)?.read_to_end(&mut bytes).map_err(|error| self.unreachable(&error))?;
        Ok(serde_json::from_slice(&bytes).unwrap_or_default())
    }

    pub(crate) fn get(&self, path: &str) -> Result<Value> {
        self.call("GET", path, &Value::Null)
    }

    pub(crate) fn post(&self, path: &str) -> Result<Value> {
        self.call("POST", path, &Value::Null)
    }

    pub(crate) fn delete(&self, path: &str) -> Result<Value> {
        self.call("DELETE", path, &Value::Null)
    }

    pub(crate) fn inspect(&self, container: &str) -> Result<Value> {
        self.get(&format!("/containers/{container}/json"))
    }

    fn send(&self, method: &str, path: &str, body: &Value) -> Result<Stream> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let head =
            format!("Host: docker\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
        let exchange = || -> io::Result<(bool, Stream)> {
            let mut socket = UnixStream::connect(&self.socket)?;
            socket.set_read_timeout(Some(ANSWER_WITHIN))?;
            socket.write_all(format!("{method} {path} HTTP/1.0\r\n{head}\r\n\r\n{body}").as_bytes())?;
            let mut stream = BufReader::new(socket);
            let mut line = String::new();
            stream.read_line(&mut line)?;
            // The status 304 says that a container is in the wanted state already.
            let is_ok =
                line.split(' ').nth(1).is_some_and(|status| status.starts_with('2') || status == "304");
            while !line.trim().is_empty() {
                line.clear();
                stream.read_line(&mut line)?;
            }
            Ok((is_ok, stream))
        };
        match exchange().map_err(|error| self.unreachable(&error))? {
            (true, stream) => Ok(stream),
            (false, stream) => {
                let reply: Value = serde_json::from_reader(stream).unwrap_or_default();
                Err(format!(
                    "Docker says: {}",
                    reply["message"].as_str().unwrap_or("the request has failed").trim()
                ))
            }
        }
    }

    fn unreachable(&self, error: &io::Error) -> String {
        format!(
            "the Docker engine at {} does not answer ({error}). Start it and check that you may use it, or simulate with --real",
            self.socket.display()
        )
    }
}

/// Returns the parameter that selects objects by a label, or by `label=value`.
pub(crate) fn labelled(label: &str) -> String {
    let json = serde_json::json!({ "label": [label] }).to_string();
    json.bytes().fold("filters=".to_owned(), |text, byte| format!("{text}%{byte:02X}"))
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Reads the next piece of a container's output, and whether it is from its standard error.
pub(crate) fn frame(stream: &mut impl Read) -> Option<(bool, Vec<u8>)> {
    let mut head = [0; 8];
    stream.read_exact(&mut head).ok()?;
    let mut bytes = Vec::new();
    let length = u32::from_be_bytes([head[4], head[5], head[6], head[7]]);
    stream.take(length.into()).read_to_end(&mut bytes).ok()?;
    Some((head[0] == 2, bytes))
}

#[cfg(test)]
mod tests {
    use super::Api;

    #[test]
    fn only_a_socket_of_this_machine_is_accepted() {
        assert_eq!(Api::at("unix:///a/b.sock").map(|api| api.host()).as_deref(), Ok("unix:///a/b.sock"));
        for remote in ["tcp://127.0.0.1:1", "ssh://me:secret@localhost", "localhost:1"] {
            let refusal = Api::at(remote).err().expect(remote);
            assert!(refusal.contains("remote") && !refusal.contains("secret"), "{refusal}");
        }
    }
}

//! Stands in for `mgconsole` in scripts that set a cluster up.

use super::flags::Flags;
use crate::bolt::MemgraphWire;
use bytes::BytesMut;
use firedrill_driver::driver::{Codec, Side, Wire};
use firedrill_protocols::memgraph::message::{Answer, Bolt, Message, Query};
use firedrill_protocols::memgraph::rows::{Cell, Rows};
use firedrill_protocols::memgraph::{BOLT_PORT, Kind, Memgraph};
use std::io::{self, Read, Write};
use std::net::TcpStream;

struct Connection {
    stream: TcpStream,
    codec: Box<dyn Codec<Memgraph>>,
    input: BytesMut,
}

impl Connection {
    fn ask(&mut self, request: Bolt) -> io::Result<Answer> {
        let (mut output, mut buffer) = (BytesMut::new(), [0; 4096]);
        self.codec.encode(Message::Bolt(request), &mut output);
        self.stream.write_all(&output)?;
        loop {
            let decoded = self.codec.decode(&mut self.input, &mut output);
            if let Some(Message::Answer(answer)) = decoded.map_err(|why| io::Error::other(why.0))? {
                return Ok(answer);
            }
            match self.stream.read(&mut buffer)? {
                0 => return Err(io::Error::other("the server has closed the connection")),
                length => self.input.extend_from_slice(&buffer[..length]),
            }
        }
    }
}

/// Sends the queries of the standard input, and prints their results as CSV.
///
/// # Errors
/// The server cannot be reached, or refuses a query. The later queries are not sent then.
pub fn console(words: &[String]) -> io::Result<()> {
    let mut flags = Flags::new(words);
    let host = flags.take("host")?.unwrap_or("127.0.0.1".to_owned());
    let mut connection = Connection {
        stream: TcpStream::connect((host, flags.take("port")?.unwrap_or(BOLT_PORT)))?,
        codec: MemgraphWire.codec(Kind::Bolt, Side::Dialled),
        input: BytesMut::new(),
    };
    connection.ask(Bolt::Hello)?;
    for query in io::read_to_string(io::stdin())?.split(';').map(str::trim).filter(|it| !it.is_empty()) {
        match connection.ask(Bolt::Run(Query::Admin(query.to_owned())))? {
            Answer::Rows(rows) => io::stdout().write_all(as_csv(&rows).as_bytes())?,
            Answer::Refused(why) => return Err(io::Error::other(why)),
            _ => {}
        }
    }
    Ok(())
}

fn as_csv(Rows { columns, rows }: &Rows) -> String {
    let line = |cells: Vec<String>| {
        Vec::from_iter(cells.iter().map(|it| format!("\"{}\"", it.replace('"', "\"\"")))).join(",") + "\n"
    };
    let lines = rows.iter().map(|row| row.iter().map(as_cypher).collect());
    [columns.clone()].into_iter().filter(|names| !names.is_empty()).chain(lines).map(line).collect()
}

fn as_cypher(cell: &Cell) -> String {
    match cell {
        Cell::Null => "Null".to_owned(),
        Cell::Int(number) => number.to_string(),
        Cell::Text(text) => format!("\"{text}\""),
        Cell::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(as_cypher)).join(", ")),
        Cell::Map(pairs) => {
            let pairs = pairs.iter().map(|(key, value)| format!("{key}: {}", as_cypher(value)));
            format!("{{{}}}", Vec::from_iter(pairs).join(", "))
        }
    }
}

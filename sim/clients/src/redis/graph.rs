//! Carries out operations as Cypher queries of FalkorDB, which is a module of Redis. A key is one vertex, and a list is a text with commas.

use super::{Session, garbled, text_of};
use crate::failure::{Failure, Result};
use crate::{Action, Operation, Reply};
use redis_protocol::resp2::types::OwnedFrame as Frame;

/// The `database` of a client names a graph if it begins with this.
pub const GRAPH: &str = "graph:";

impl Session {
    pub(super) async fn perform_in_graph(&self, graph: &str, operation: &Operation) -> Result<Reply> {
        let (vertex, action) = (format!("(n:Firedrill {{k: '{}'}})", operation.key), &operation.action);
        let query = match action {
            Action::Read | Action::ReadList => format!("MATCH {vertex} RETURN n.v"),
            Action::Append(value) => format!("MERGE {vertex} SET n.v = coalesce(n.v, '') + '{value},'"),
            Action::Write(value) => format!("MERGE {vertex} SET n.v = '{value}'"),
            Action::Remove => format!("MATCH {vertex} DELETE n"),
            Action::Cas { .. } => return Err(Failure::needs_workload("append", action)),
        };
        self.connection.begin_operation(action.is_write())?;
        if action.is_write() {
            return self.call(&["GRAPH.QUERY", graph, &query]).await.map(|_| Reply::Done);
        }
        let parts = match self.call(&["GRAPH.RO_QUERY", graph, &query]).await {
            Err(failure) if failure.reason.contains("on empty key") => return Ok(action.found(Vec::new())),
            Ok(Frame::Array(parts)) => parts,
            other => return other.and(Err(garbled())),
        };
        // A reply has the names of the columns, the rows, and statistics.
        let Some(Frame::Array(rows)) = parts.get(1) else { return Err(garbled()) };
        let first = |row: &Frame| if let Frame::Array(cells) = row { text_of(cells.first()?) } else { None };
        let list: String = rows.iter().filter_map(first).collect();
        Ok(action.found(list.split_terminator(',').map(str::to_owned).collect()))
    }
}

//! Carries out operations as Cypher queries of FalkorDB, which is a module of Redis. A key is one vertex, with an edge to each element
//! of its list.

use super::{Session, garbled, text_of};
use crate::failure::{Failure, Result};
use crate::{Action, Operation, Reply};
use redis_protocol::resp2::types::OwnedFrame as Frame;

/// The `database` of a client names a graph if it begins with this.
pub const GRAPH: &str = "graph:";

impl Session {
    pub(super) async fn perform_in_graph(&self, graph: &str, operation: &Operation) -> Result<Reply> {
        let vertex = format!("(n:Firedrill {{k: '{}'}})", operation.key);
        let action = &operation.action;
        let query = match action {
            Action::Read => format!("MATCH {vertex} RETURN n.v"),
            Action::ReadList => format!("MATCH {vertex}-[:HAS]->(e) RETURN e.v ORDER BY e.at"),
            Action::Append(value) => format!(
                "MERGE {vertex} SET n.size = coalesce(n.size, 0) + 1 WITH n CREATE (n)-[:HAS]->(:FiredrillElement {{at: n.size, v: '{value}'}})"
            ),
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
        Ok(action.found(rows.iter().filter_map(first).collect()))
    }
}

//! Finds the role of a server with asynchronous replication, group replication or Galera.

use super::Session;
use crate::failure::Result;
use crate::sql::{Database, Kind};
use crate::{Reply, Role};

/// Names with their values.
struct Pairs(Vec<Vec<String>>);

impl Pairs {
    fn get(&self, name: &str) -> &str {
        let row = self.0.iter().find(|row| row.first().is_some_and(|first| first.eq_ignore_ascii_case(name)));
        row.and_then(|row| row.get(1)).map_or("", String::as_str)
    }
}

impl Session {
    /// `show` leaves out the names that a server does not know, and works on a Galera node without a quorum.
    async fn show(&mut self, what: &str, names: &str) -> Result<Pairs> {
        Ok(Pairs(self.query(&format!("show global {what} where variable_name in ({names})")).await??.rows))
    }

    pub(crate) async fn is_writable(&mut self) -> Result<bool> {
        if self.show("variables", "'read_only'").await?.get("read_only") == "OFF" {
            return Ok(true);
        }
        // MaxScale sends `show` to a replica, but a query with this function to the primary.
        let rows = self.query("select @@read_only, last_insert_id()").await?.unwrap_or_default().rows;
        Ok(rows.first().and_then(|row| row.first()).is_some_and(|value| value == "0" || value == "OFF"))
    }

    pub(crate) async fn role(&mut self) -> Result<Reply> {
        let variables =
            self.show("variables", "'read_only', 'wsrep_on', 'group_replication_group_name'").await?;
        let is_writable = variables.get("read_only") == "OFF";
        if variables.get("wsrep_on") == "ON" {
            self.role_in_galera(is_writable).await
        } else if !variables.get("group_replication_group_name").is_empty() {
            Ok(Reply::Role(self.role_in_group(is_writable).await?, None))
        } else {
            Ok(Reply::Role(if is_writable { Role::Primary } else { Role::Replica }, None))
        }
    }

    /// Returns true for a server without Galera too.
    pub(super) async fn is_in_its_group(&mut self) -> Result<bool> {
        let status =
            self.show("status", "'wsrep_provider_name', 'wsrep_ready', 'wsrep_cluster_status'").await?;
        Ok(status.get("wsrep_provider_name").is_empty()
            || (status.get("wsrep_ready"), status.get("wsrep_cluster_status")) == ("ON", "Primary"))
    }

    /// All nodes of Galera accept writes. The first of the primary component counts as the primary, as it does for MaxScale.
    async fn role_in_galera(&mut self, is_writable: bool) -> Result<Reply> {
        let status =
            self.show("status", "'wsrep_ready', 'wsrep_cluster_status', 'wsrep_local_index'").await?;
        let role = match ["wsrep_ready", "wsrep_cluster_status", "wsrep_local_index"].map(|it| status.get(it))
        {
            ["ON", "Primary", "0"] if is_writable => match self.hears_from_group().await? {
                true => return Ok(Reply::FirstOfGroup),
                false => Role::Candidate,
            },
            ["ON", "Primary", _] => Role::Replica,
            _ => Role::Candidate,
        };
        Ok(Reply::Role(role, None))
    }

    /// A node that the others have evicted shows its old status for some seconds. A causal read waits for the group, as a commit does.
    async fn hears_from_group(&mut self) -> Result<bool> {
        self.query("set wsrep_sync_wait = 1").await??;
        let has_heard = self.query("select 1").await?.is_ok();
        self.query("set wsrep_sync_wait = default").await??;
        Ok(has_heard)
    }

    /// A primary that has lost the majority stays writable, but its commits wait.
    async fn role_in_group(&mut self, is_writable: bool) -> Result<Role> {
        let members = "select member_state, member_id = @@server_uuid from performance_schema.replication_group_members";
        let members = match self.query(members).await? {
            // The variable `read_only` is all that a user without this privilege can see.
            Err(refusal) if refusal.kind == Kind::Denied => Vec::new(),
            answer => answer?.rows,
        };
        let unreachable =
            members.iter().filter(|row| row.first().is_some_and(|state| state == "UNREACHABLE"));
        let has_majority = members.is_empty() || 2 * unreachable.count() < members.len();
        let is_online = members.is_empty() || members.iter().any(|row| row == &["ONLINE", "1"]);
        Ok(match (is_writable, has_majority) {
            (true, true) => Role::Primary,
            (true, false) => Role::ReadOnlyPrimary,
            (false, _) if is_online => Role::Replica,
            (false, _) => Role::Candidate,
        })
    }
}

//! This module fetches the routing table from routers and removes failed servers from it.

use super::*;
use firedrill_contract::terms::CompactSort;

/// Promotions take no longer, even with a dead MAIN among the new one's replicas.
const PROMOTION: Duration = Duration::from_secs(15);

impl Client {
    // ------------------------------------------------------------------------------------------------ routing table

    /// A server that cannot be reached leaves the table, whatever it was there for.
    pub(super) fn deactivate(&mut self, cx: &mut Cx<'_, Memgraph>, address: &Address) {
        self.close_idle(cx, address);
        if let Some(held) = &mut self.table {
            held.table.routers.retain(|server| server != address);
            held.table.readers.retain(|server| server != address);
            held.table.writers.retain(|server| server != address);
        }
    }

    /// A demoted MAIN refuses writes with an error that leaves it in the table: writes fail until the table expires, though the cluster
    /// is healthy. Says so once for each table.
    pub(super) fn report_stale_table(&mut self, cx: &mut Cx<'_, Memgraph>, server: &Address) {
        let now = cx.now();
        let Some(held) = self.table.as_mut().filter(|_| self.config.options.database) else { return };
        if held.stale_reported || now >= held.expires || !held.table.writers.contains(server) {
            return;
        }
        let ttl = self.config.options.ttl;
        // A new MAIN refuses writes too, until it has looked for its replicas.
        let since = *held.refused_since.get_or_insert(now);
        if now.since(since) < PROMOTION.min(ttl.0 / 2) {
            return;
        }
        held.stale_reported = true;
        cx.observe(Observation::Note(alloc::format!(
            "{} refuses writes, but they go there until the driver's routing table expires (after {ttl})",
            server.host
        )));
    }

    /// Says why there is no service, once until writes succeed again.
    pub(super) fn report(&mut self, cx: &mut Cx<'_, Memgraph>, text: String) {
        if !self.reported.contains(&text) {
            cx.observe(Observation::Note(text.clone()));
            self.reported.push(text);
        }
    }

    /// A refresh that fails is an outage only where it has a lasting reason: a name, or a table that no longer counts.
    fn report_failed_refresh(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let expired = self.table.as_ref().is_some_and(|held| cx.now() >= held.expires);
        let text = match (self.unresolved.take(), expired) {
            (Some(host), true) => {
                alloc::format!(
                    "the routing table expired, and {host}, which should give a new one, cannot be resolved here"
                )
            }
            (Some(host), false) => alloc::format!("no new routing table: {host} cannot be resolved here"),
            (None, true) => "the routing table expired, and no coordinator gives a new one".into(),
            (None, false) => return,
        };
        self.report(cx, text);
    }

    pub(super) fn wait_for_table(&mut self, cx: &mut Cx<'_, Memgraph>, request: RequestId) {
        if let Some(operation) = self.operations.get_mut(&request) {
            operation.phase = Phase::Routing;
            operation.routed = true;
        }
        if self.refresh.is_none() {
            // Taken from the end.
            let mut routers = self.routers_in_order();
            routers.reverse();
            self.refresh = Some(Refresh { routers, connection: None });
            self.ask_next_router(cx);
        }
    }

    /// The routers of the table in this process's order, and the seed last; but first if the table has no writer.
    fn routers_in_order(&self) -> Vec<Address> {
        let seed = &self.config.seed;
        let table = self.table.as_ref().map(|held| &held.table);
        let mut routers: Vec<Address> = table.map_or(Vec::new(), |table| table.routers.clone());
        routers.retain(|router| router != seed);
        routers.compact_sort_by_key(|router| self.place_of(router));
        routers.dedup();
        let seed_first = table.is_none_or(|table| table.writers.is_empty());
        routers.insert(if seed_first { 0 } else { routers.len() }, seed.clone());
        routers
    }

    /// Where an address stands in this process's order: drivers keep routers in a hash set.
    fn place_of(&self, address: &Address) -> u64 {
        let bytes = address.host.bytes().chain(address.port.to_le_bytes());
        bytes.fold(self.salt, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3))
    }

    pub(super) fn ask_next_router(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let Some(refresh) = &mut self.refresh else { return };
        refresh.connection = None;
        let Some(router) = refresh.routers.pop() else { return self.refresh_failed(cx) };
        let target = Target::Named(router);
        let idle =
            self.connections.iter().find(|(_, c)| c.usage == ConnectionState::Idle && c.target == target);
        let session = match idle.map(|(session, _)| *session) {
            Some(session) => {
                self.ask_table(cx, session);
                session
            }
            None => self.open(cx, target, For::Table),
        };
        if let Some(refresh) = &mut self.refresh {
            refresh.connection = Some(session);
        }
    }

    pub(super) fn ask_table(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId) {
        if let Some(connection) = self.connections.get_mut(&session) {
            connection.usage = ConnectionState::Routing;
            cx.set_timer(Timer::Connection(session), self.config.options.answer_timeout());
            let reached_by = match &connection.target {
                Target::Named(address) => address.clone(),
                Target::Node(_) => Address::default(),
            };
            cx.send(session, Message::Bolt(Bolt::Route { reached_by }));
        }
    }

    pub(super) fn on_table(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, answer: Answer) {
        cx.cancel_timer(Timer::Connection(session));
        match answer {
            Answer::Table(table) if self.config.options.driver.accepts(&table, self.wants_to_write()) => {
                self.set_idle(session);
                self.accept_table(cx, table);
            }
            Answer::Failure { .. } => {
                self.reset(cx, session);
                self.ask_next_router(cx);
            }
            _ => {
                self.set_idle(session);
                self.ask_next_router(cx);
            }
        }
    }

    /// Whether a unit of work that waits for a table needs MAIN.
    fn wants_to_write(&self) -> bool {
        let mut waiting = self.operations.values().filter(|operation| operation.phase == Phase::Routing);
        waiting.any(|operation| self.is_for_main(&operation.op))
    }

    pub(super) fn set_idle(&mut self, session: SessionId) {
        if let Some(connection) = self.connections.get_mut(&session) {
            connection.usage = ConnectionState::Idle;
        }
    }

    fn accept_table(&mut self, cx: &mut Cx<'_, Memgraph>, table: Table) {
        if let Some(writer) = table.writers.first()
            && self.writer.as_ref() != Some(writer)
        {
            if self.writer.is_some() {
                cx.mark(Mark::Routed, self.config.known_as.get(writer).copied());
            }
            self.writer = Some(writer.clone());
        }
        let expires = cx.now() + self.config.options.ttl.0;
        self.table = Some(Held { table, expires, refused_since: None, stale_reported: false });
        (self.refresh, self.unresolved) = (None, None);
        (self.failing_since, self.alerted) = (None, false);
        self.for_all_waiting(cx, Self::go_to_server);
    }

    /// No router gave a table.
    pub(super) fn refresh_failed(&mut self, cx: &mut Cx<'_, Memgraph>) {
        self.end_failed_refresh(cx);
        self.for_all_waiting(cx, |client, cx, request| client.retry(cx, request, Failure::NoRoute));
    }

    /// The whole operation fails with the refresh, and is not tried again.
    pub(super) fn refresh_aborted(&mut self, cx: &mut Cx<'_, Memgraph>) {
        self.end_failed_refresh(cx);
        self.for_all_waiting(cx, |client, cx, request| client.give_up(cx, request, Failure::NoRoute));
    }

    fn end_failed_refresh(&mut self, cx: &mut Cx<'_, Memgraph>) {
        self.refresh = None;
        self.report_failed_refresh(cx);
        self.failed_refreshes += 1;
        let value = self.failed_refreshes;
        cx.observe(Observation::Gauge { name: "routing_refreshes_failed", value });
        let failing = cx.now().since(*self.failing_since.get_or_insert(cx.now()));
        if failing >= self.config.options.alert_after.0 && !self.alerted {
            self.alerted = true;
            cx.observe(Observation::Gauge { name: "routing_alert_ms", value: failing.as_millis() as u64 });
        }
    }

    fn for_all_waiting(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        act: impl Fn(&mut Self, &mut Cx<'_, Memgraph>, RequestId),
    ) {
        let waiting = self.operations.iter().filter(|(_, operation)| operation.phase == Phase::Routing);
        let waiting: Vec<RequestId> = waiting.map(|(request, _)| *request).collect();
        for request in waiting {
            act(self, cx, request);
        }
    }
}

//! Looks once, in the discovery, for weaknesses that the workload cannot show: data nodes that differ in their settings or in the user's
//! own data, and ways to the data that the clients do not take.

use super::{Formation, Server, Watch};
use crate::discovery::audit::{Audit, Options, add_answer, forget_release, options_in};
use crate::discovery::certificates::Texts;
use firedrill_clients::transaction::ReadsFrom;
use firedrill_clients::{Address, Reply, Request, SessionSettings};
use firedrill_engine::topology::NodeRole;
use std::collections::BTreeMap;

/// A copy gets this many rounds to catch up.
const ROUNDS: usize = 10;

impl Watch<'_> {
    /// Adds warnings to `formation` about data nodes whose settings or data differ from the primary's, about risky
    /// settings and scripts, and about a proxy's port that no drill tests. A managed database gets none. `scripts` has
    /// the deployment's scripts, commands and configuration files.
    pub(crate) fn compare_members(
        &mut self,
        formation: &mut Formation,
        mut scripts: Texts,
    ) -> Result<(), String> {
        // Firedrill itself has made the standby of a managed database.
        if self.subject.managed.is_some() {
            return Ok(());
        }
        let mut data = formation.with_role(NodeRole::Data);
        let first = data.iter().position(|it| it.node == formation.first_target()).unwrap_or(0);
        data[..=first].rotate_right(1);
        let catalog = &self.subject.catalog;
        let named = formation.timing.folders.iter().filter_map(|id| catalog.by_id(id));
        let in_use =
            formation.with_role(NodeRole::Arbiter).into_iter().chain(formation.with_role(NodeRole::Proxy));
        let products =
            Vec::from_iter(named.chain([&data[0].product]).cloned().chain(in_use.map(|it| it.product)));
        let folders = BTreeMap::from_iter(
            products.iter().flat_map(|it| catalog.with_advisor(it)).map(|it| (it.id(), it)),
        );
        let audits: Vec<Audit> = folders.into_values().map(Audit::of).collect::<Result<_, _>>()?;
        let mut options = Vec::from_iter(data.iter().filter_map(|it| {
            Some((self.name(it.node).to_owned(), self.options_of(it, formation, &audits)?))
        }));
        let image = |server: &Server| &self.subject.instances[server.node].image;
        if data.iter().all(|it| image(it) == image(&data[0])) {
            options.iter_mut().for_each(|(_, own)| forget_release(own));
        }
        formation.timing.running.add_answers(&options);
        scripts.extend(
            self.subject.hints.drills.iter().map(|(name, hint)| {
                (format!("the setting `{name}`"), hint.to_string().replace("\",\"", "\n"))
            }),
        );
        for audit in &audits {
            formation
                .risks
                .extend(audit.warnings(&options).into_iter().chain(audit.warnings_of_scripts(&scripts)));
        }
        formation.risks.extend(data.iter().filter(|it| self.lacks_watchdog(it)).map(|it| {
            format!(
                "{} may not open /dev/watchdog, so nothing resets its host when it hangs. A rule of udev such as `KERNEL==\"watchdog\", OWNER=\"USER\"` allows it",
                self.name(it.node)
            )
        }));
        if formation.shards.is_empty() && data.len() > 1 && !self.subject.hints.drills.contains_key("lag") {
            formation.risks.extend(self.data_without_copy(&data));
        }
        let unused = self.bypassed_read_port(formation);
        formation.bypassed.extend(unused);
        Ok(())
    }

    pub(super) fn inspect(
        &mut self,
        server: &Server,
        database: Option<String>,
        request: impl Fn(Address) -> Request,
    ) -> Option<Reply> {
        let own = self.known_account(server).settings(server.protocol()?);
        let request = request(self.address(server));
        let settings = SessionSettings { database: database.unwrap_or(own.database), ..own };
        self.world.request_exactly(self.clients.start, settings, request).ok()
    }

    /// Returns a server's options from its files and its command line, updated by its answers to the audits' queries.
    /// It is `None` if a query gets no answer.
    pub(super) fn options_of(
        &mut self,
        server: &Server,
        formation: &Formation,
        audits: &[Audit],
    ) -> Option<Options> {
        let texts = self.configuration_of(server).into_iter().map(|(_, text)| text);
        let written = Vec::from_iter(texts.chain([server.process.arguments.join(" ").replace(" --", "\n")]));
        let mut options = options_in(written.iter().flat_map(|text| text.lines()));
        let database = formation.client.as_ref().map(|it| it.database.clone()).filter(|it| !it.is_empty());
        if server.protocol().is_none() {
            return Some(options);
        }
        for (name, statement) in audits.iter().flat_map(|it| &it.ask) {
            let query = |address| Request::Query(address, statement.clone());
            let reply =
                self.inspect(server, database.clone(), query).or_else(|| self.inspect(server, None, query));
            let Reply::List(rows) = reply? else { return None };
            add_answer(&mut options, name, rows);
        }
        Some(options)
    }

    fn inventory_of(&mut self, server: &Server) -> Option<BTreeMap<String, u64>> {
        if let Reply::Inventory(counts, _) = self.inspect(server, None, Request::Inventory)? {
            Some(counts)
        } else {
            None
        }
    }

    /// Returns a warning if, in each of several rounds, a copy lacks a part of the data of the primary, which is the
    /// first in `data`. Another login might see less, so only nodes with the same user are compared.
    fn data_without_copy(&mut self, data: &[Server]) -> Option<String> {
        let copies = Vec::from_iter(
            data[1..].iter().filter(|it| self.known_account(it).user == self.known_account(&data[0]).user),
        );
        let mut first = self.inventory_of(&data[0])?;
        let mut warning = None;
        for _ in 0..ROUNDS {
            let (copy, part, count, left) = copies.iter().find_map(|copy| {
                let own = self.inventory_of(copy)?;
                let (part, count) = first
                    .iter()
                    .filter(|(part, count)| own.get(*part) < Some(count))
                    .max_by_key(|(_, count)| **count)?;
                Some((copy.node, part, count, own.get(part).copied()))
            })?;
            let state = left
                .map_or("is missing".to_owned(), |left| format!("has only {left} of its {count} entries"));
            warning = Some(format!(
                "{part} of {} {state} on {}, so a failover loses data",
                self.name(data[0].node),
                self.name(copy)
            ));
            self.world.wait(super::ROUND);
            let latest = self.inventory_of(&data[0])?;
            first.retain(|part, count| latest.get(part) >= Some(count));
        }
        warning
    }

    /// Returns a warning if the first proxy also serves reads at a port that the clients do not use.
    fn bypassed_read_port(&self, formation: &Formation) -> Option<String> {
        let proxy = formation.with_role(NodeRole::Proxy).into_iter().next()?;
        let serving = Address { port: *formation.further_ports.first()?, ..self.address(&proxy) };
        (formation.client.as_ref()?.login.choices.reads_from == ReadsFrom::Primary).then(|| {
            format!("clients bypass {serving}, which also serves reads, so no drill shows whether those fail or are stale")
        })
    }
}

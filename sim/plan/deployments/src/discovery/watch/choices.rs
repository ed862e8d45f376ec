//! Gives the built-in client the choices of the user's application, such as its isolation level.

use super::connections::Setting;
use super::{Formation, Obstacle, Watch};
use crate::programs::choices::{ClientChoices, fits, present_values};
use firedrill_clients::SessionSettings;
use firedrill_clients::transaction::{Isolation, ReadsFrom};
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Purpose;

/// Returns the phrase that tells the user about a field's value. Defaults need none, and `wait_replicas` is among the assumptions.
fn in_words(field: &str, value: &str) -> Option<String> {
    Some(match (field, value) {
        ("isolation", level) => format!("transactions run at the isolation level {level}"),
        ("locks", "unfenced") => "the holder of a lock writes without fencing".to_owned(),
        ("reads_from", "primary") => return None,
        ("reads_from", "replicas") => "clients also read from the replicas".to_owned(),
        ("reads_from", addresses) => format!("clients also read from {addresses}"),
        ("synchronous_commit", level) => format!("clients commit with `synchronous_commit={level}`"),
        ("read_concern", level) => format!("clients have the read concern {level}"),
        ("write_concern", members) => format!("clients have the write concern {members}"),
        _ => return None,
    })
}

impl Formation {
    /// Applies choices to the built-in client, and records their `origin` for the user. They replace earlier ones.
    pub(super) fn choose(&mut self, choices: &ClientChoices, origin: &str) -> Result<(), String> {
        let Some(first) = choices.given().next() else { return Ok(()) };
        match &mut self.client {
            Some(client) if !self.has_client_program => {
                choices.apply(client).map_err(|mistake| mistake.what)?
            }
            _ => {
                return Err(format!(
                    "`{first}` is only for a built-in client, but the clients of this server are programs: leave it out"
                ));
            }
        }
        self.origins.extend(choices.given().map(|field| (field, origin.to_owned())));
        Ok(())
    }

    /// Returns the client of the workload, unless that is a program.
    pub(crate) fn built_in_client(&self) -> Option<&SessionSettings> {
        if self.has_client_program { None } else { self.client.as_ref() }
    }

    /// Returns a phrase for each choice that differs from the default.
    pub(crate) fn choices_in_words(&self) -> Vec<String> {
        let values = self.built_in_client().map(present_values).unwrap_or_default();
        let phrase = |(field, value): (&str, String)| {
            Some(format!("{}, {}", in_words(field, &value)?, self.origins.get(field)?))
        };
        values.into_iter().filter_map(phrase).collect()
    }
}

impl Watch<'_> {
    /// The standby of a managed database serves no reads.
    pub(super) fn has_replicas(&self, formation: &Formation) -> bool {
        formation.replicas() > 0 && self.subject.managed.is_none()
    }

    /// Whether a container may be the user's application. Known servers, their sidecars and jobs have settings for
    /// other purposes.
    fn may_be_application(&self, node: usize, formation: &Formation) -> bool {
        let pod_of = |node: usize| self.subject.pod_addresses.get(&node);
        let is_server = formation.servers.iter().any(|it| match it.role < NodeRole::Service {
            true => it.node == node || pod_of(node).is_some() && pod_of(node) == pod_of(it.node),
            false => it.node == node && !matches!(it.product.purpose, Purpose::Unknown | Purpose::WebProxy),
        });
        !is_server && !formation.jobs.contains(&node) && !formation.operators.contains(&node)
    }

    /// Returns the variables of the application, and then the lines of the deployment's files.
    pub(super) fn settings_of_application(&self, formation: &Formation) -> Vec<Setting> {
        let subject = self.subject;
        let running = subject.watched().filter(|node| self.may_be_application(*node, formation));
        let containers = running.map(|node| &subject.instances[node]).chain(&subject.ignored);
        let mut settings = Vec::new();
        // An exporter of metrics connects to each data node.
        for container in containers.filter(|it| !it.image.contains("exporter")) {
            settings.extend(container.environment.iter().map(|(name, value)| {
                Setting::new(format!("the variable {name} of {}", container.name), name, value)
            }));
        }
        for (file, text) in &subject.texts {
            let lines = text.lines().filter(|line| {
                (line.contains(['=', ':']) || line.contains("synchronous_commit"))
                    && !line.trim_start().starts_with(['#', '-', ';'])
            });
            settings.extend(lines.map(|line| Setting::new(file.clone(), "", line)));
        }
        settings
    }

    /// Takes the isolation level, the durability of commits and the preference for replicas from the application. Of several levels, the weakest
    /// counts, because it admits the most anomalies.
    fn follow_settings_of_application(&self, formation: &mut Formation) -> Result<(), String> {
        let Some(protocol) = formation.built_in_client().map(|it| it.protocol.clone()) else { return Ok(()) };
        if !fits("isolation", &protocol) && !fits("read_concern", &protocol) {
            return Ok(());
        }
        let schemes = &formation.with_role(NodeRole::Data)[0].product.logins.schemes;
        let all = self.settings_of_application(formation);
        let settings: Vec<&Setting> = all
            .iter()
            .filter(|setting| setting.concerns(&protocol, schemes) && !setting.is_for_other_role(&all))
            .collect();
        let levels = settings.iter().filter_map(|it| Some((it.isolation()?, it)));
        if let Some((level, setting)) =
            levels.min_by_key(|(level, _)| Isolation::ALL.iter().position(|it| it == level))
            && fits("isolation", &protocol)
        {
            let choices = ClientChoices { isolation: Some(level), ..ClientChoices::default() };
            formation.choose(&choices, &format!("as {} says", setting.origin))?;
        }
        let levels = settings.iter().filter_map(|setting| Some((setting.weak_commit_level()?, setting)));
        if let Some((level, setting)) = levels.min_by_key(|(level, _)| *level != "off")
            && fits("synchronous_commit", &protocol)
        {
            let choices =
                ClientChoices { synchronous_commit: Some(level.to_owned()), ..ClientChoices::default() };
            formation.choose(&choices, &format!("as {} says", setting.origin))?;
        }
        if let Some(setting) = settings.iter().find(|it| it.prefers_replicas())
            && self.has_replicas(formation)
        {
            let choices = ClientChoices { reads_from: Some(ReadsFrom::Replicas), ..ClientChoices::default() };
            formation.choose(&choices, &format!("as {} says", setting.origin))?;
        }
        Ok(())
    }

    /// Applies the choices of the application, of a described client, and of a hint without a protocol, in that order.
    /// It fails if the deployment cannot acknowledge a write in that way.
    pub(super) fn follow_choices(
        &mut self,
        described: &ClientChoices,
        formation: &mut Formation,
    ) -> Result<(), Obstacle> {
        let subject = self.subject;
        let hinted = &subject.hints.choices;
        let before = formation.client.as_ref().map(|it| it.database.clone());
        self.follow_settings_of_application(formation).map_err(Obstacle::new_final)?;
        formation
            .choose(described, &format!("as {} says", subject.origin_of_client()))
            .and_then(|()| formation.choose(hinted, "as the setting `client` says"))
            .map_err(|why| {
                Obstacle::new_final(format!("the clients cannot follow the setting `client`. {why}"))
            })?;
        formation.has_given_reads = formation.origins.contains_key("reads_from");
        let replicas = formation.replicas();
        if let Some(count) = hinted.wait_replicas
            && usize::from(count) > replicas
        {
            let hint = subject.wording().hint(&format!("client: {{wait_replicas: {count}}}"));
            return Err(Obstacle::new(format!(
                "{hint} asks for more replicas than the {replicas} that a primary has: lower it, or add a replica"
            )));
        }
        match &formation.client {
            Some(client) if Some(&client.database) != before.as_ref() => self.write(client).map_err(|it| {
                Obstacle::new(format!(
                    "clients cannot write with the concerns of the setting `client` ({}). Lower `write_concern`, or choose another `read_concern`",
                    it.reason
                ))
            }),
            _ => Ok(()),
        }
    }
}

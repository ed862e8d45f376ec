//! Has the words in which messages about Compose files and about manifests differ.

/// The kind of the user's files.
#[derive(Clone, Copy)]
pub(crate) enum Wording {
    Compose,
    Hosts,
    Manifests,
}

impl Wording {
    /// Returns the words that apply to these files.
    pub(super) const fn choose<'a>(self, for_compose: &'a str, for_manifests: &'a str) -> &'a str {
        match self {
            Wording::Compose | Wording::Hosts => for_compose,
            Wording::Manifests => for_manifests,
        }
    }

    /// The key that holds the hints.
    pub(crate) const fn key(self) -> &'static str {
        match self {
            Wording::Hosts => "services",
            _ => self.choose("x-firedrill", "firedrill/hints"),
        }
    }

    /// Shows how to write the hints with these fields, such as `ignore: true`.
    pub(crate) fn hint(self, fields: &str) -> String {
        match self {
            Wording::Compose => format!("`{}: {{{fields}}}`", self.key()),
            Wording::Hosts => format!("`{fields}` in firedrill.yaml"),
            Wording::Manifests => format!("the annotation `{}: \"{{{fields}}}\"`", self.key()),
        }
    }

    /// The place of the hints for one container.
    pub(super) fn member(self) -> &'static str {
        self.choose("the service", "the pod")
    }

    /// The place of the hints for the whole deployment.
    pub(super) fn whole(self) -> &'static str {
        self.choose("the project", "an object")
    }

    /// The form of a command in a hint.
    pub(super) fn command(self) -> &'static str {
        self.choose("SERVICE COMMAND", "POD COMMAND")
    }

    pub(super) fn set_up_hint(self) -> String {
        self.hint(&format!("set_up: [{}]", self.command()))
    }

    pub(crate) fn how_to_set_up(self) -> String {
        format!(
            "If commands form the cluster after its start, list them in the setting `set_up`, as in {}",
            self.set_up_hint()
        )
    }

    pub(crate) fn how_to_ignore(self) -> String {
        if let Wording::Hosts = self {
            return "If the service has no part in a failover, leave it out of its host's `units`".to_owned();
        }
        format!("If {} has no part in a failover, give it {}", self.member(), self.hint("ignore: true"))
    }

    /// A sentence to append. Pods have no Docker host.
    pub(super) fn how_to_name_host(self) -> &'static str {
        if let Wording::Hosts = self {
            return "";
        }
        self.choose(". If that is a published port of the Docker host, give the project `x-firedrill: {host_address: ADDRESS}`", "")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_is_shown_as_the_files_would_have_it() {
        assert_eq!(Wording::Compose.set_up_hint(), "`x-firedrill: {set_up: [SERVICE COMMAND]}`");
        assert_eq!(
            Wording::Manifests.how_to_ignore(),
            "If the pod has no part in a failover, give it the annotation `firedrill/hints: \"{ignore: true}\"`"
        );
    }
}

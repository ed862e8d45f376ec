//! Describes how well each backend supports each primitive fault. Library users can query this, and the table in
//! `docs/internals/backends.md` is generated from it.

use firedrill_engine::backends::Backend;

/// How well a backend does a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ability {
    /// As the model says.
    Exact,
    /// Nearly; how it differs.
    Approximated(&'static str),
    /// Not at all; scenarios with it are skipped there.
    Cannot(&'static str),
}

/// A primitive fault and what the backends make of it.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub fault: &'static str,
    pub kernel: Ability,
    pub turmoil: Ability,
    pub tcp: Ability,
}

use Ability::{Approximated, Cannot, Exact};

pub const TABLE: &[Row] = &[
    Row { fault: "process killed (SIGKILL)", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row { fault: "process asked to stop (SIGTERM)", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row {
        fault: "host loses power",
        kernel: Exact,
        turmoil: Exact,
        tcp: Approximated(
            "its traffic is blocked, it is killed, and its files are truncated to their last sync",
        ),
    },
    Row { fault: "restart with data, without data", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row { fault: "process stopped (SIGSTOP)", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row { fault: "stopped between decision and sends", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row { fault: "virtual machine suspended", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row {
        fault: "link failed, one way or both",
        kernel: Approximated("a sender that receives nothing keeps delivering"),
        turmoil: Approximated("as the kernel, and streams never end (Linux: after 924 s)"),
        tcp: Approximated("as the kernel, and streams never end (Linux: after 924 s)"),
    },
    Row {
        fault: "link slow: delay, jitter, bandwidth",
        kernel: Exact,
        turmoil: Approximated("rounded to the tick of 1 ms"),
        tcp: Approximated("on top of the real loopback"),
    },
    Row {
        fault: "loss on streams",
        kernel: Approximated("a lost piece is late by one retransmission"),
        turmoil: Approximated("a lost piece is late by one retransmission, rounded to the tick"),
        tcp: Approximated("a lost piece is late by one retransmission"),
    },
    Row {
        fault: "datagrams lost, duplicated, reordered",
        kernel: Exact,
        turmoil: Approximated("rounded to the tick of 1 ms; those in flight are lost if their sender dies"),
        tcp: Approximated("those that a slow link keeps are lost if their sender dies"),
    },
    Row { fault: "wall clock jumps", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row {
        fault: "clocks drift",
        kernel: Exact,
        turmoil: Approximated("timers at whole milliseconds"),
        tcp: Approximated("timers at whole milliseconds"),
    },
    Row { fault: "sync slow or stuck", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row {
        fault: "sync fails",
        kernel: Exact,
        turmoil: Exact,
        tcp: Approximated("what it should have stored is stored by the next sync that succeeds"),
    },
    Row { fault: "disk full", kernel: Exact, turmoil: Exact, tcp: Exact },
    Row {
        fault: "certificate expired, misnamed, rotated",
        kernel: Approximated("rules and a round trip; a refused client learns it with the answer"),
        turmoil: Exact,
        tcp: Exact,
    },
    Row {
        fault: "machine comes back with another address",
        kernel: Exact,
        turmoil: Cannot("machines keep their addresses"),
        tcp: Cannot("machines keep their addresses"),
    },
    Row {
        fault: "DNS lookups slow, failing, stale",
        kernel: Exact,
        turmoil: Cannot("names are looked up at once"),
        tcp: Cannot("names are looked up at once"),
    },
    Row { fault: "name resolves differently", kernel: Exact, turmoil: Exact, tcp: Exact },
];

/// The faults that the backend `binary` does not do exactly. They are no field of [`Row`], whose fields are a released interface.
const ON_BINARY: [(&str, Ability); 1] =
    [("certificate expired, misnamed, rotated", Cannot("programs get no certificates"))];

/// The faults that the backend `docker` can produce.
const ON_DOCKER: [(&str, Ability); 6] = [
    ("process killed (SIGKILL)", Approximated("the drill starts the container when its policy would")),
    ("process asked to stop (SIGTERM)", Exact),
    ("host loses power", Approximated("the container is isolated and killed, and keeps its unsynced data")),
    ("restart with data, without data", Exact),
    ("process stopped (SIGSTOP)", Exact),
    ("link failed, one way or both", Exact),
];

impl Row {
    /// What a backend makes of it.
    pub fn on(&self, backend: Backend) -> Ability {
        match backend {
            Backend::Kernel => self.kernel,
            Backend::Turmoil => self.turmoil,
            Backend::Tcp => self.tcp,
            Backend::Docker => ON_DOCKER
                .iter()
                .find(|(fault, _)| *fault == self.fault)
                .map_or(Cannot("Docker has no such fault"), |(_, ability)| *ability),
            Backend::Binary => ON_BINARY
                .iter()
                .find(|(fault, _)| *fault == self.fault)
                .map_or(Exact, |(_, ability)| *ability),
        }
    }
}

/// The faults that some backend does not do exactly, as a table in Markdown.
pub fn markdown() -> String {
    let cell = |ability: Ability| match ability {
        Exact => "exact".to_owned(),
        Approximated(how) => how.to_owned(),
        Cannot(why) => format!("cannot: {why}"),
    };
    let mut text = String::from("| fault | kernel | binary | turmoil | tcp |\n|---|---|---|---|---|\n");
    let backends = [Backend::Kernel, Backend::Binary, Backend::Turmoil, Backend::Tcp];
    let exact = |row: &&Row| backends.iter().all(|backend| row.on(*backend) == Exact);
    for row in TABLE.iter().filter(|row| !exact(row)) {
        let cells = backends.map(|backend| cell(row.on(backend)));
        text += &format!("| {} | {} |\n", row.fault, cells.join(" | "));
    }
    text
}

//! This module describes how the official Bolt drivers differ. None of them limits how long a transaction takes; they
//! limit only how long they keep retrying it.
//!
//! The Python driver was measured. The others follow their public code: `RediscoveryImpl.java` and
//! `ExponentialBackoffRetryLogic.java`, `router.go` and `retry/state.go`, `RoutingTableManager.cs` and
//! `AsyncRetryLogic.cs`, `connection-provider-routing.js` and `transaction-executor.ts`.

use super::Table;
use crate::contract::Duration;

/// The driver of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Driver {
    /// Python 6.4. It retries when a host name does not resolve.
    V6,
    /// Python 5.28. A host name that does not resolve raises an error in the application.
    V5,
    /// Java 5. When a host name does not resolve, it asks the next router.
    Java,
    /// Go 6. It behaves like Java, but also uses a routing table without readers for writes. It requests a table again
    /// every 100 ms while there is no writer, and retries at once when a connection breaks.
    Go,
    /// .NET 5. It behaves like Java, but for writes it accepts a routing table without readers and rejects one without
    /// a writer.
    Dotnet,
    /// JavaScript 5. It behaves like Java.
    Javascript,
}

/// Go asks for a table again after this time if it has no server of the wanted kind.
pub(super) const MISSING_SERVER_PAUSE: Duration = Duration::from_millis(100);
/// So many times, before the unit of work has failed (`missingWriterRetries`).
pub(super) const MISSING_SERVER_RETRIES: u8 = 100;

impl Driver {
    /// Whether it uses a table that a router gave. `writes`: it wants to write.
    pub(super) fn accepts(self, table: &Table, writes: bool) -> bool {
        let (readers, writers) = (!table.readers.is_empty(), !table.writers.is_empty());
        !table.routers.is_empty()
            && match self {
                Driver::V6 | Driver::V5 | Driver::Java | Driver::Javascript => readers,
                Driver::Go => true,
                Driver::Dotnet => {
                    if writes {
                        writers
                    } else {
                        readers
                    }
                }
            }
    }

    /// Whether the time for new attempts counts from the beginning of a unit of work, and not from its first failure.
    pub(super) fn counts_from_beginning(self) -> bool {
        matches!(self, Driver::Go | Driver::Dotnet)
    }

    /// Whether a second attempt is made after however long a first one.
    pub(super) fn tries_twice(self) -> bool {
        self == Driver::Dotnet
    }

    /// Whether work on a connection that broke is repeated without a pause.
    pub(super) fn repeats_at_once(self) -> bool {
        self == Driver::Go
    }

    /// Whether a unit of work that got no connection from the pool in time is tried again (`IsRetryable` in `retry/state.go`).
    pub(super) fn repeats_without_connection(self) -> bool {
        self == Driver::Go
    }

    /// Whether it asks for another table soon when one has no server of the wanted kind.
    pub(super) fn waits_for_server(self) -> bool {
        self == Driver::Go
    }
}

#[cfg(test)]
mod tests {
    use super::super::Address;
    use super::*;

    #[test]
    fn only_some_drivers_write_by_a_table_without_readers() {
        let server = || alloc::vec![Address::new("a", 7687)];
        let table = Table { routers: server(), readers: alloc::vec![], writers: server() };
        let accepting = |driver: &Driver| driver.accepts(&table, true);
        let all = [Driver::V6, Driver::V5, Driver::Java, Driver::Go, Driver::Dotnet];
        assert_eq!(
            all.iter().copied().filter(accepting).collect::<alloc::vec::Vec<_>>(),
            [Driver::Go, Driver::Dotnet]
        );
        let without_writer = Table { writers: alloc::vec![], readers: server(), ..table };
        assert!(
            !Driver::Dotnet.accepts(&without_writer, true) && Driver::Java.accepts(&without_writer, true)
        );
    }
}

//! Holds what several worlds have in common: links, streams, disks, clocks and the clients' load.
//!
//! | subject | modules |
//! |---|---|
//! | links | [`network`] decides the latency and the fate of each packet, and [`links`] applies that under the driver |
//! | streams | [`net`] simulates TCP and UDP as bytes, and [`certificates`] and [`registry`] decide TLS handshakes |
//! | disks | [`disk`] decides which unsynced data survives, and [`power_loss`] how faults affect a sync |
//! | clocks | [`clock`] drifts and jumps, and [`lateness`] delays timers |
//! | faults | [`troubles`] and [`stops`] track the faults that are active |
//! | the harness | [`load`] sends requests, [`agenda`] holds alarms, [`counts`] counts traffic, [`children`] runs scripts |

pub mod agenda;
pub mod certificates;
pub mod children;
pub mod clock;
pub mod counts;
pub mod disk;
pub mod lateness;
pub mod links;
pub mod load;
pub mod net;
pub mod network;
pub mod power_loss;
pub mod registry;
pub mod settings;
pub mod stops;
pub mod troubles;

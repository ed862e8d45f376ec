//! Measures the cost of TLS. It compares plain connections with mutual TLS, both for connecting over loopback on this
//! machine and for the phases of a failover.

use super::figure::{Bar, Table, median};
use super::{Bench, Error};
use firedrill_contract::{Ipv4Addr, SocketAddrV4, WallTime};
use firedrill_driver::certificates::{Authority, Validity, put_identity, put_trust};
use firedrill_driver::driver::{Listener, Net, Opening, Side, TokioNet};
use firedrill_driver::tls::{Tls, TlsNet};
use firedrill_engine::files::TemporaryFolder;
use firedrill_engine::run::{Detail, measure as judge, run};
use firedrill_engine::scenario::{Scenario, Tls as Encrypted};
use std::io::{self, Write};
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Dials of each kind, of which the median counts.
const DIALS: usize = 301;
/// Any time will do: both ends are told the same.
const NOW: WallTime = WallTime(1_800_000_000_000_000);
const HOST: Ipv4Addr = Ipv4Addr::LOCALHOST;

/// The failover whose phases are compared, and its runs.
const FAILOVER: &str = "agent/primary-crash-quorum";
const RUNS: u64 = 16;

pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    table.heading("TLS 1.3 with certificates on both sides, both ends on this machine")?;
    let temporary = TemporaryFolder::new("bench")?;
    let folder = temporary.path().join("bench");
    let authority = Authority::new("bench")?;
    put_identity(&folder, &authority.identity(HOST, Validity::starting(NOW, Duration::from_secs(3_600)))?)?;
    put_trust(&folder, &[&authority])?;
    let secure = TlsNet { net: Rc::new(TokioNet), tls: Some(Tls::new(&folder).map_err(io::Error::from)?) };
    let plain = dials(&TokioNet)?;
    let encrypted = dials(&secure)?;
    table.figure("dial and first answer, plain", plain, "us", Bar::None)?;
    table.figure("dial and first answer, TLS", encrypted, "us", Bar::None)?;
    table.figure("what a handshake adds", encrypted - plain, "us", Bar::AtMost(10_000.0))?;
    let mut scenario = super::speed::one(bench, FAILOVER)?.scenario;
    phases(table, "plain", &scenario)?;
    scenario.network.tls = Some(Encrypted::default());
    phases(table, "TLS", &scenario)?;
    Ok(())
}

/// Medians of the two phases in which connections are made.
fn phases<W: Write>(table: &mut Table<W>, how: &str, scenario: &Scenario) -> io::Result<()> {
    let measured: Vec<_> = (1..=RUNS)
        .map(|seed| judge(scenario, &run(scenario, seed, &Detail::default()).records).rto.phases)
        .collect();
    let promote = measured.iter().filter_map(|phases| phases.promote).collect();
    let redirect = measured.iter().filter_map(|phases| phases.redirect).collect();
    table.figure(&format!("phase promote, {how}, {RUNS} runs"), median(promote), "ms", Bar::None)?;
    table.figure(&format!("phase redirect, {how}, {RUNS} runs"), median(redirect), "ms", Bar::None)
}

/// Median time from a dial to the answer to the first byte, in microseconds.
fn dials(net: &dyn Net) -> io::Result<f64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let free = std::net::TcpListener::bind((HOST, 0))?.local_addr()?.port();
        let at = SocketAddrV4::new(HOST, free);
        let listener = net.bind(at).await?;
        let mut times = Vec::new();
        for _ in 0..DIALS {
            times.push(one(net, &*listener, at).await?.as_secs_f64() * 1e6);
        }
        Ok(median(times))
    })
}

#[expect(clippy::disallowed_methods, reason = "this measures real time")]
async fn one(net: &dyn Net, listener: &dyn Listener, at: SocketAddrV4) -> io::Result<Duration> {
    let began = Instant::now();
    let dial = async {
        let stream = net.connect(None, at).await?;
        let mut stream = net.secure(stream, Opening { side: Side::Dialled, peer: at, wall: NOW }).await?;
        stream.write_all(b"?").await?;
        stream.flush().await?;
        stream.read_u8().await?;
        Ok::<_, io::Error>(began.elapsed())
    };
    let answer = async {
        let (stream, peer) = listener.accept().await?;
        let mut stream = net.secure(stream, Opening { side: Side::Accepted, peer, wall: NOW }).await?;
        stream.read_u8().await?;
        stream.write_all(b"!").await?;
        stream.flush().await
    };
    Ok(tokio::try_join!(dial, answer)?.0)
}

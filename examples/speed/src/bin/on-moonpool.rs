//! Runs the store on moonpool.

use drill_speed::{CLIENTS, Load, Platform, SERVERS, client, measure, server};
use futures_util::future::try_join_all;
use moonpool_sim::{
    NetworkFaultMask, NetworkProvider, Process, Providers, SimContext, SimNetworkProvider, SimProviders,
    SimulationBuilder, SimulationResult, TaskProvider, TcpListenerTrait, TimeProvider, Workload,
};
use send_wrapper::SendWrapper;
use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::rc::Rc;
use std::time::Duration;
use tokio_util::compat::{Compat, FuturesAsyncReadCompatExt};

struct Machine {
    providers: SimProviders,
    address: String,
}

thread_local! {
    /// moonpool passes a machine to its code, whereas the store asks for sockets without one.
    static CURRENT: RefCell<Option<Rc<Machine>>> = const { RefCell::new(None) };
}

fn current() -> Rc<Machine> {
    CURRENT.with_borrow(Clone::clone).expect("a task runs")
}

/// Runs a future on a machine. moonpool demands `Send`, although it has only one thread.
fn on<F: Future>(machine: Rc<Machine>, future: F) -> impl Future<Output = F::Output> + Send {
    let mut future = Box::pin(future);
    SendWrapper::new(poll_fn(move |cx| {
        CURRENT.set(Some(machine.clone()));
        future.as_mut().poll(cx)
    }))
}

fn machine_of(context: &SimContext) -> Rc<Machine> {
    Rc::new(Machine { providers: context.providers().clone(), address: context.my_ip().to_owned() })
}

fn address(server: usize) -> String {
    format!("10.0.1.{}", server + 1)
}

struct Moonpool;

impl Platform for Moonpool {
    type Listener = <SimNetworkProvider as NetworkProvider>::TcpListener;
    type Stream = Compat<<SimNetworkProvider as NetworkProvider>::TcpStream>;

    async fn listen() -> io::Result<Self::Listener> {
        let machine = current();
        machine.providers.network().bind(&machine.address).await
    }

    async fn accept(listener: &Self::Listener) -> io::Result<Self::Stream> {
        Ok(listener.accept().await?.0.compat())
    }

    async fn connect(server: usize) -> io::Result<Self::Stream> {
        Ok(current().providers.network().connect(&address(server)).await?.compat())
    }

    fn spawn(task: impl Future<Output = io::Result<()>> + 'static) {
        current().providers.task().spawn_task("task", on(current(), async { _ = task.await })).detach();
    }

    fn ticks(period: Duration) -> impl AsyncFnMut() {
        let machine = current();
        let mut next = machine.providers.time().now();
        async move || {
            let time = machine.providers.time();
            _ = time.sleep(next.saturating_sub(time.now())).await;
            next += period;
        }
    }
}

struct Part(Load);

#[async_trait::async_trait]
impl Process for Part {
    fn name(&self) -> &str {
        "server"
    }

    async fn run(&mut self, context: &SimContext) -> SimulationResult<()> {
        let number = (0..SERVERS).position(|server| address(server) == context.my_ip()).expect("a server");
        let running = on(machine_of(context), server::<Moonpool>(number, self.0));
        Ok(running.await?)
    }
}

#[async_trait::async_trait]
impl Workload for Part {
    fn name(&self) -> &str {
        "clients"
    }

    async fn run(&mut self, context: &SimContext) -> SimulationResult<()> {
        let load = self.0;
        let clients = (0..CLIENTS).map(|number| client::<Moonpool>(number, load));
        let running = on(machine_of(context), try_join_all(clients));
        running.await?;
        Ok(())
    }
}

fn run(seed: u64, load: Load) {
    let report = SimulationBuilder::new()
        .processes(SERVERS, move || Box::new(Part(load)))
        .workload_factory(move || Box::new(Part(load)))
        .network_fault_mask(NetworkFaultMask::none())
        .capture_timeline(false)
        .set_debug_seeds(vec![seed])
        .set_iterations(1)
        .run()
        .expect("the simulation starts");
    assert!(!report.is_failure(), "{report}");
}

fn main() {
    measure(|load| move |seed| run(seed, load));
}

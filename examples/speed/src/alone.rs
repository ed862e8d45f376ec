//! The example of the manual with turmoil alone: three clients append, the server is killed at some moment and comes back, and
//! no acknowledged value may be missing from the final list.

use std::{cell::RefCell, io, rc::Rc, time::Duration};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream};

type Values = Rc<RefCell<Vec<u64>>>;

/// Each connection brings a value, and takes the list away.
async fn serve(values: Values) -> turmoil::Result {
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let values = values.clone();
        tokio::task::spawn_local(async move {
            let value = stream.read_u64().await?;
            values.borrow_mut().push(value);
            let list = format!("{:?}", values.borrow());
            stream.write_all(list.as_bytes()).await
        });
    }
}

async fn append(value: u64) -> io::Result<()> {
    let mut stream = TcpStream::connect("one:7000").await?;
    stream.write_u64(value).await?;
    let mut list = String::new();
    stream.read_to_string(&mut list).await?;
    if list.is_empty() { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
}

async fn client(number: u64, acknowledged: Values) -> turmoil::Result {
    for turn in 0..400 {
        let value = number * 1_000 + turn;
        if let Ok(Ok(())) = tokio::time::timeout(Duration::from_millis(500), append(value)).await {
            acknowledged.borrow_mut().push(value);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

pub fn run(seed: u64) {
    let crash = Duration::from_millis(5_000 + seed * 100);
    let mut sim = turmoil::Builder::new().rng_seed(seed).simulation_duration(Duration::from_secs(60)).build();
    let values = Values::default();
    let acknowledged = Values::default();
    let kept = values.clone();
    sim.host("one", move || serve(kept.clone()));
    (0..3).for_each(|number| sim.client(format!("client-{number}"), client(number, acknowledged.clone())));
    let mut down = None;
    while !sim.step().expect("no client fails") {
        if down.is_none() && sim.elapsed() >= crash {
            sim.crash("one");
            down = Some(true);
        } else if down == Some(true) && sim.elapsed() >= crash + Duration::from_secs(1) {
            sim.bounce("one");
            down = Some(false);
        }
    }
    let values = values.borrow();
    assert!(acknowledged.borrow().iter().all(|value| values.contains(value)), "seed {seed} lost a value");
}

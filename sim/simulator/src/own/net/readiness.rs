//! Reports whether a socket is readable or writable, for code that checks readiness before it reads or writes.

use super::tcp::{HasSocket, TcpStream};
use super::udp::UdpSocket;
use super::unix::UnixStream;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::task::{Context, Poll, Waker};
use tokio::io::{Interest, ReadBuf, Ready};

macro_rules! of_streams {
    ($($kind:ty),*) => {$(
        impl $kind {
            /// Whether there is something to read, or the end of the stream.
            pub fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                self.socket().poll_read(cx, &mut ReadBuf::new(&mut [0]), true).map_ok(drop)
            }

            /// Whether it takes bytes.
            pub fn poll_write_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                self.socket().poll_writable(cx)
            }
        }
    )*};
}

of_streams!(TcpStream, UnixStream);

impl UdpSocket {
    fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_recv_ready(cx)
    }

    /// It always takes datagrams.
    pub fn poll_send_ready(&self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_write_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_send_ready(cx)
    }
}

macro_rules! readiness {
    ($($kind:ty),*) => {$(
        impl $kind {
            /// Wait until it can do one of these. An error is left to the call that follows, as tokio does.
            pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
                poll_fn(|cx| self.poll_ready(cx, interest)).await
            }

            fn poll_ready(&self, cx: &mut Context<'_>, interest: Interest) -> Poll<io::Result<Ready>> {
                let reads = interest.is_readable() && self.poll_read_ready(cx).is_ready();
                let writes = interest.is_writable() && self.poll_write_ready(cx).is_ready();
                match (reads, writes) {
                    (true, true) => Poll::Ready(Ok(Ready::READABLE | Ready::WRITABLE)),
                    (true, false) => Poll::Ready(Ok(Ready::READABLE)),
                    (false, true) => Poll::Ready(Ok(Ready::WRITABLE)),
                    (false, false) => Poll::Pending,
                }
            }

            /// Do something if it can do one of these now.
            pub fn try_io<R>(&self, interest: Interest, f: impl FnOnce() -> io::Result<R>) -> io::Result<R> {
                match self.poll_ready(&mut Context::from_waker(Waker::noop()), interest) {
                    Poll::Ready(ready) => ready.and_then(|_| f()),
                    Poll::Pending => Err(ErrorKind::WouldBlock.into()),
                }
            }

            /// Do something as soon as it can do one of these, and again while that would block.
            pub async fn async_io<R>(
                &self,
                interest: Interest,
                mut f: impl FnMut() -> io::Result<R>,
            ) -> io::Result<R> {
                loop {
                    self.ready(interest).await?;
                    match f() {
                        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                        result => return result,
                    }
                }
            }

            /// Nothing fails in the background.
            pub fn take_error(&self) -> io::Result<Option<io::Error>> {
                Ok(None)
            }
        }
    )*};
}

readiness!(TcpStream, UnixStream, UdpSocket);

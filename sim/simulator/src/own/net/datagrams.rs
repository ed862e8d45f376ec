//! Holds the code that UDP sockets and Unix datagram sockets share.

/// The methods by which such a socket receives, given `poll_next` and `poll_readable`.
macro_rules! receivers {
    ($kind:ty, $address:ty) => {
        impl $kind {
            /// The next datagram, cut to the buffer, and where it is from.
            pub fn poll_recv_from(
                &self,
                cx: &mut Context<'_>,
                buf: &mut ReadBuf<'_>,
            ) -> Poll<io::Result<$address>> {
                let (bytes, from) = std::task::ready!(self.poll_next(cx))?;
                buf.put_slice(&bytes[..bytes.len().min(buf.remaining())]);
                Poll::Ready(Ok(from))
            }

            /// The next datagram, cut to the buffer.
            pub fn poll_recv(&self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
                self.poll_recv_from(cx, buf).map_ok(drop)
            }

            /// The next datagram, cut to the buffer, and where it is from.
            pub async fn recv_from(&self, buf: &mut [u8]) -> io::Result<(usize, $address)> {
                let mut buf = ReadBuf::new(buf);
                let from = poll_fn(|cx| self.poll_recv_from(cx, &mut buf)).await?;
                Ok((buf.filled().len(), from))
            }

            /// The next datagram, cut to the buffer.
            pub async fn recv(&self, buf: &mut [u8]) -> io::Result<usize> {
                Ok(self.recv_from(buf).await?.0)
            }

            /// The next datagram, cut to the space that the buffer has, and where it is from.
            pub async fn recv_buf_from<B: BufMut>(&self, buf: &mut B) -> io::Result<(usize, $address)> {
                let (bytes, from) = poll_fn(|cx| self.poll_next(cx)).await?;
                let length = bytes.len().min(buf.chunk_mut().len());
                buf.put_slice(&bytes[..length]);
                Ok((length, from))
            }

            /// The next datagram, cut to the space that the buffer has.
            pub async fn recv_buf<B: BufMut>(&self, buf: &mut B) -> io::Result<usize> {
                Ok(self.recv_buf_from(buf).await?.0)
            }

            /// A datagram that is here already.
            pub fn try_recv_from(&self, buf: &mut [u8]) -> io::Result<(usize, $address)> {
                let mut buf = ReadBuf::new(buf);
                match self.poll_recv_from(&mut Context::from_waker(Waker::noop()), &mut buf) {
                    Poll::Ready(from) => Ok((buf.filled().len(), from?)),
                    Poll::Pending => Err(ErrorKind::WouldBlock.into()),
                }
            }

            /// A datagram that is here already.
            pub fn try_recv(&self, buf: &mut [u8]) -> io::Result<usize> {
                Ok(self.try_recv_from(buf)?.0)
            }

            /// Wait until there is a datagram.
            pub async fn readable(&self) -> io::Result<()> {
                poll_fn(|cx| self.poll_recv_ready(cx)).await
            }
        }
    };
}

pub(super) use receivers;

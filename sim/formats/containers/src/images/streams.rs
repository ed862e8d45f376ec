//! Reads compressed streams and tar archives within the limits.

use crate::images::error::invalid;
use crate::images::{Progress, limits};
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};
use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};

const BUFFER: usize = 128 << 10;

pub(crate) struct Watched<R, F> {
    source: R,
    watch: F,
    total: u64,
}

/// Shows `watch` the bytes of each read, and the number of bytes so far. An error of `watch` fails the read.
pub(crate) fn watched<R, F: FnMut(&[u8], u64) -> io::Result<()>>(source: R, watch: F) -> Watched<R, F> {
    Watched { source, watch, total: 0 }
}

impl<R: Read, F: FnMut(&[u8], u64) -> io::Result<()>> Read for Watched<R, F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        self.total += count as u64;
        (self.watch)(&buffer[..count], self.total)?;
        Ok(count)
    }
}

impl<R: Seek, F> Seek for Watched<R, F> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.source.seek(to)
    }
}

pub(crate) fn with_progress(source: io::Take<impl Read>, task: String, progress: Progress) -> impl Read {
    let size = source.limit().max(1);
    watched(source, move |_, total| {
        progress(&format!("{task}, {} %", total * 100 / size));
        Ok(())
    })
}

/// Counts the bytes of an entry's headers, because the crate `tar` keeps long names in memory whatever their size.
#[derive(Default)]
pub(crate) struct HeaderGuard(Cell<Option<usize>>);

impl HeaderGuard {
    pub(crate) fn count(&self, bytes: &[u8]) -> io::Result<()> {
        self.0.set(self.0.get().map(|count| count + bytes.len()));
        limits::HEADERS.check(self.0.get().unwrap_or(0))
    }

    pub(crate) fn next<T>(&self, entries: &mut impl Iterator<Item = io::Result<T>>) -> io::Result<Option<T>> {
        self.0.set(Some(0));
        let entry = entries.next();
        self.0.set(None);
        entry.transpose()
    }
}

/// Whether `start` is the beginning of an uncompressed tar archive.
pub(crate) fn is_tar(start: &[u8]) -> bool {
    start.get(257..262) == Some(b"ustar")
}

/// Reads as much as the first header of a tar archive takes.
pub(crate) fn start_of(source: impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    source.take(512).read_to_end(&mut start)?;
    Ok(start)
}

/// Recognises the compression by its first bytes, because archives of `docker save` do not state it.
pub(crate) fn decompressed<'a>(source: &'a mut dyn Read) -> io::Result<Box<dyn Read + 'a>> {
    let start = start_of(&mut *source)?;
    let whole = BufReader::with_capacity(BUFFER, io::Cursor::new(start.clone()).chain(source));
    let decoder: Box<dyn Read> = match start[..] {
        [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(whole)),
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Box::new(Zstd::new(whole)),
        [0xfd, b'7', b'z', b'X', b'Z', ..] | [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => {
            let problem = "it is compressed with xz or bzip2, and only gzip and zstd are supported";
            return Err(io::Error::new(io::ErrorKind::Unsupported, problem));
        }
        _ => return Ok(Box::new(whole)),
    };
    Ok(Box::new(BufReader::with_capacity(BUFFER, decoder)))
}

/// Decodes all frames of a stream. Podman's `zstd:chunked` writes a frame for each file, and skippable frames at the end.
struct Zstd<R> {
    source: R,
    frame: FrameDecoder,
}

impl<R> Zstd<R> {
    fn new(source: R) -> Zstd<R> {
        // The decoder limits the window, and so its memory, only from its second frame on.
        const EMPTY_FRAME: [u8; 9] = [0x28, 0xb5, 0x2f, 0xfd, 0, 0, 1, 0, 0];
        let mut frame = FrameDecoder::new();
        frame.decode_all(&EMPTY_FRAME, &mut []).expect("the frame is valid");
        Zstd { source, frame }
    }
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            let step = if !self.frame.is_finished() {
                self.frame.decode_blocks(&mut self.source, BlockDecodingStrategy::UptoBlocks(1)).map(drop)
            } else if self.source.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.frame.reset(&mut self.source)
            };
            match step {
                Ok(()) => {}
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    io::copy(&mut self.source.by_ref().take(length.into()), &mut io::sink())?;
                }
                Err(FrameDecoderError::WindowSizeTooBig { .. }) => {
                    return Err(invalid("its zstd window exceeds the limit of 100 MiB"));
                }
                Err(error) => return Err(invalid(format!("invalid zstd data: {error}"))),
            }
        }
        self.frame.read(buffer)
    }
}

/// Removes `.`, `..` and needless slashes from the name of an entry. The root is the empty path.
pub(crate) fn clean_path(name: &[u8]) -> io::Result<Vec<u8>> {
    limits::PATH.check(name.len())?;
    let mut parts = Vec::new();
    for part in name.split(|byte| *byte == b'/') {
        match part {
            b"" | b"." => {}
            b".." if parts.pop().is_some() => {}
            b".." => {
                return Err(invalid(format!(
                    "{} leads outside the archive",
                    crate::images::error::quoted(name)
                )));
            }
            _ => parts.push(part),
        }
    }
    Ok(parts.join(&b'/'))
}

/// Splits a clean path into its folder and its last name.
pub(crate) fn split_path(path: &[u8]) -> (&[u8], &[u8]) {
    path.iter().rposition(|byte| *byte == b'/').map_or((&[], path), |at| (&path[..at], &path[at + 1..]))
}

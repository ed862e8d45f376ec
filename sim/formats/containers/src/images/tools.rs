//! Asks the user's Docker, Podman or skopeo for images, so that their logins and mirrors apply.

use crate::images::ARCHITECTURE;
use crate::images::Progress;
use crate::images::bundle::Bundle;
use crate::images::cache::Cache;
use crate::images::digest::Digest;
use crate::images::reference::{Reference, Version};
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::ops::Range;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

/// The programs that have a store of images.
pub(crate) const ENGINES: [&str; 2] = ["docker", "podman"];
/// A daemon that hangs must not keep us from using the cache.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
/// The wait at an empty pipe grows within this range. It begins short, because a pipe holds only 64 KiB.
const PAUSES: Range<Duration> = Duration::from_micros(20)..Duration::from_millis(10);

pub(crate) struct Tool<'a> {
    pub(crate) name: &'static str,
    program: PathBuf,
    cache: &'a Cache,
    progress: Progress,
}

/// An image in the store of an engine.
pub(crate) struct Stored {
    /// The name under which the engine has found the image.
    name: String,
    pub(crate) id: String,
}

/// Ends the program if the wait for it is cancelled.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Has the kernel end the program if this process is killed, in which case [`Running`] is never dropped.
#[cfg(target_os = "linux")]
fn end_with_this_thread(command: &mut Command) {
    use rustix::process::{Signal, getpid, getppid, set_parent_process_death_signal};
    use std::os::unix::process::CommandExt;
    let parent = getpid();
    // SAFETY: the closure only makes two system calls, which is safe between `fork` and `exec`.
    unsafe {
        command.pre_exec(move || {
            set_parent_process_death_signal(Some(Signal::KILL))?;
            // The parent may have died before the signal was requested.
            if getppid() == Some(parent) { Ok(()) } else { Err(io::ErrorKind::BrokenPipe.into()) }
        });
    }
}

/// Copies an output of a program into a file.
struct Capture {
    /// The copy ends when this is dropped and the pipe is empty. A helper of the program, such as `ssh`, may keep the pipe open.
    is_running: mpsc::Sender<()>,
    thread: JoinHandle<io::Result<File>>,
}

impl Capture {
    /// Copies a program's output into a file on another thread, until the pipe closes, or is empty after the program
    /// has exited.
    fn start(pipe: Option<impl Read + AsFd + Send + 'static>, mut file: File) -> io::Result<Capture> {
        let mut pipe = pipe.expect("the output is piped");
        let (is_running, end) = mpsc::channel();
        rustix::io::ioctl_fionbio(&pipe, true)?;
        let copy = move || {
            let mut buffer = vec![0; 1 << 16];
            let mut has_ended = false;
            let mut pause = PAUSES.start;
            loop {
                match pipe.read(&mut buffer) {
                    Ok(0) => return Ok(file),
                    Ok(length) => {
                        file.write_all(&buffer[..length])?;
                        pause = PAUSES.start;
                    }
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                    Err(_) if has_ended => return Ok(file),
                    Err(_) => {
                        has_ended = end.recv_timeout(pause) == Err(mpsc::RecvTimeoutError::Disconnected);
                        pause = PAUSES.end.min(2 * pause);
                    }
                }
            }
        };
        Ok(Capture { is_running, thread: std::thread::Builder::new().spawn(copy)? })
    }

    fn finish(self) -> io::Result<File> {
        drop(self.is_running);
        self.thread.join().expect("the copy does not panic")
    }
}

/// Calls `poll` with the time waited so far, until it has a result.
#[expect(clippy::disallowed_methods, reason = "other processes work in real time")]
pub(crate) fn wait<T>(
    task: &str,
    progress: Progress,
    mut poll: impl FnMut(Duration) -> io::Result<Option<T>>,
) -> io::Result<T> {
    let began = std::time::Instant::now();
    loop {
        if let Some(result) = poll(began.elapsed())? {
            return Ok(result);
        }
        progress(task);
        std::thread::sleep(Duration::from_millis(10));
    }
}

impl<'a> Tool<'a> {
    pub(crate) fn find(
        name: &'static str,
        search_path: &OsStr,
        cache: &'a Cache,
        progress: Progress,
    ) -> Option<Tool<'a>> {
        let folders = std::env::split_paths(search_path).filter(|folder| !folder.as_os_str().is_empty());
        let is_program =
            |path: &PathBuf| path.is_file() && rustix::fs::access(path, rustix::fs::Access::EXEC_OK).is_ok();
        let program = folders.map(|folder| folder.join(name)).find(is_program)?;
        Some(Tool { name, program, cache, progress })
    }

    /// Returns a file with the program's output. If the program fails, the error has its last message.
    fn run(&self, arguments: &[&str], task: &str, limit: Duration) -> io::Result<File> {
        let mut command = Command::new(&self.program);
        // Docker from a snap may not write to a file in a hidden folder such as `~/.cache`, even if it gets the file opened.
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        #[cfg(target_os = "linux")]
        end_with_this_thread(&mut command);
        let mut running = Running(command.spawn()?);
        let output = Capture::start(running.0.stdout.take(), self.cache.scratch_file()?)?;
        let messages = Capture::start(running.0.stderr.take(), self.cache.scratch_file()?)?;
        let status = wait(&format!("{task} with {}", self.name), self.progress, |waited| {
            match running.0.try_wait()? {
                None if waited > limit => {
                    Err(io::Error::other(format!("no answer within {} s", limit.as_secs())))
                }
                status => Ok(status),
            }
        })?;
        // A full disk makes the program fail too, with a broken pipe, so the error of the copy comes first.
        let output = output.finish()?;
        let messages = messages.finish()?;
        if status.success() {
            return Ok(output);
        }
        Err(io::Error::other(last_line(messages)?.unwrap_or_else(|| status.to_string())))
    }

    /// Asks an engine for an image. `is_short` says that the user has written its name without a registry.
    pub(crate) fn look_up(&self, image: &Reference, is_short: bool) -> io::Result<Stored> {
        let inspect = |name: String| {
            let arguments = ["image", "inspect", "--format", "{{.Id}}", &name];
            let answer = self.run(&arguments, &format!("looking for {image}"), ANSWER_WITHIN)?;
            Ok(Stored { id: last_line(answer)?.unwrap_or_default(), name })
        };
        if !is_short || !matches!(image.version, Version::Tag(_)) {
            inspect(image.full())
        } else if self.name == "podman" {
            // Podman would take `bitnami/redis:7` for the short name `redis:7`. Its own builds are in `localhost/`.
            inspect(format!("localhost/{image}")).or_else(|_| inspect(image.full()))
        } else {
            inspect(image.to_string())
        }
    }

    /// Whether the engine answers at all. If it does not, a failed look-up says nothing about the image.
    pub(crate) fn is_running(&self) -> bool {
        self.run(&["version"], "asking for a version", ANSWER_WITHIN).is_ok()
    }

    /// Has skopeo ask the registry for the id of the image that a tag means now. The id is the digest of the image's configuration.
    pub(crate) fn id_in_registry(&self, image: &Reference) -> io::Result<Digest> {
        let from = format!("docker://{}", image.full());
        let mut arguments =
            vec!["--override-os", "linux", "--override-arch", ARCHITECTURE, "inspect", "--config", "--raw"];
        arguments.extend(image.is_on_loopback().then_some("--tls-verify=false"));
        arguments.push(&from);
        let mut answer = self.run(&arguments, &format!("looking for {image}"), ANSWER_WITHIN)?;
        let mut config = Vec::new();
        answer.rewind()?;
        answer.read_to_end(&mut config)?;
        Ok(Digest::of(&config))
    }

    pub(crate) fn save(&self, Stored { name, .. }: &Stored) -> io::Result<Bundle> {
        Bundle::archive(self.run(&["save", name], &format!("exporting {name}"), Duration::MAX)?)
    }

    /// Has an engine download an image into its store.
    pub(crate) fn pull(&self, image: &Reference) -> io::Result<()> {
        let platform = format!("linux/{ARCHITECTURE}");
        let mut arguments = vec!["pull", "--platform", &platform];
        // Docker needs no TLS for a registry on loopback. The other programs have to be told.
        arguments.extend((self.name == "podman" && image.is_on_loopback()).then_some("--tls-verify=false"));
        let name = image.full();
        arguments.push(&name);
        self.run(&arguments, &format!("pulling {image}"), Duration::MAX).map(drop)
    }

    /// Has skopeo download an image into an empty folder. Its format `dir` is the only one that converts nothing, and so
    /// keeps both the image's id and its health check.
    pub(crate) fn copy(&self, image: &Reference, folder: &Path) -> io::Result<Bundle> {
        let from = format!("docker://{}", image.full());
        let to = format!("dir:{}", folder.display());
        let mut arguments = vec!["--override-os", "linux", "--override-arch", ARCHITECTURE, "copy"];
        arguments.extend(image.is_on_loopback().then_some("--src-tls-verify=false"));
        arguments.extend([&*from, &*to]);
        self.run(&arguments, &format!("pulling {image}"), Duration::MAX)?;
        Ok(Bundle::Folder(folder.to_owned()))
    }
}

fn last_line(mut file: File) -> io::Result<Option<String>> {
    let mut end = Vec::new();
    file.seek(io::SeekFrom::Start(file.metadata()?.len().saturating_sub(1000)))?;
    file.read_to_end(&mut end)?;
    Ok(String::from_utf8_lossy(&end).lines().map(str::trim).rfind(|line| !line.is_empty()).map(str::to_owned))
}

//! The child process of a protocol. All errors are sentences about the program.
//!
//! The node's own thread writes and reads, which is the fastest way. A watchdog ends a program that
//! takes too long, and so ends the read. Standard error goes to a file: unlike a pipe, that never
//! blocks the program, and is complete when the program says that it is done.

use super::input::Input;
use super::limits::{ANSWER_TIMEOUT, EXIT_TIMEOUT, FIRST_ANSWER_TIMEOUT, MAX_LINE, MAX_STDERR};
use rumormill_node::util::lock;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::{Duration, Instant};

/// The interval at which the watchdog checks a program. It counts ticks, so that time during which
/// this process is suspended does not count.
const TICK: Duration = Duration::from_millis(100);

/// The child processes of all runs, so that they can be killed on an exit that runs no destructors.
static ALL: Mutex<Vec<Weak<WatchedChild>>> = Mutex::new(Vec::new());

/// Kills all protocol programs at once, along with the processes that they have started.
pub(crate) fn end_all() {
    for watched in lock(&ALL).iter().filter_map(Weak::upgrade) {
        watched.end();
    }
}

/// The child process of a protocol program, with its pipes and its watchdog.
pub(super) struct Process {
    /// The program's standard input, or `None` once it is closed.
    input: Option<Input>,
    output: BufReader<ChildStdout>,
    stderr: File,
    /// The number of bytes of the program's standard error file that have been read.
    stderr_read: u64,
    /// The timeout for the program's next event, or `None` for no limit.
    limit: Option<Duration>,
    watched: Arc<WatchedChild>,
    /// The program's exit status, once it has closed its output.
    status: Option<ExitStatus>,
    /// Whether the program exited before this process could kill it.
    has_ended_by_itself: bool,
}

/// A program's child process and its deadline, shared between the node and the watchdog thread.
struct WatchedChild {
    /// The child process, or `None` once it has been waited for, so that no other process with its
    /// id gets a signal.
    child: Mutex<Option<Child>>,
    /// The number of watchdog ticks until the program is killed, or 0 while nobody waits for it.
    ticks_left: AtomicU32,
    /// Why the watchdog has killed the program, if it has.
    kill_reason: OnceLock<KillReason>,
}

enum KillReason {
    Hangs,
    Floods,
}

impl WatchedChild {
    /// Starts the countdown after which the watchdog kills the program. Zero turns it off.
    fn set_timeout(&self, time: Duration) {
        self.ticks_left.store(time.div_duration_f64(TICK) as u32, Ordering::Relaxed);
    }

    fn is_running(&self) -> bool {
        lock(&self.child).as_mut().is_some_and(|child| !has_exited(child))
    }

    /// Kills the program, along with the processes that it has started. Returns its exit status,
    /// unless an earlier call has.
    fn end(&self) -> Option<ExitStatus> {
        let mut child = lock(&self.child).take()?;
        // Both kills fail harmlessly if the processes have ended by themselves.
        #[cfg(unix)]
        let _ = rustix::process::kill_process_group(
            rustix::process::Pid::from_child(&child),
            rustix::process::Signal::KILL,
        );
        let _ = child.kill();
        child.wait().ok()
    }
}

/// Returns whether the child has exited, without reaping it, so that the id of the process, which
/// is also that of its group, stays taken.
#[cfg(unix)]
fn has_exited(child: &mut Child) -> bool {
    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    !matches!(waitid(WaitId::Pid(Pid::from_child(child)), options), Ok(None))
}

#[cfg(not(unix))]
fn has_exited(child: &mut Child) -> bool {
    !matches!(child.try_wait(), Ok(None))
}

/// Runs the watchdog, which kills the program if it exceeds its timeout or floods its standard
/// error. It returns then, or when the program's [`Process`] is dropped.
fn watch(watched: &Weak<WatchedChild>, stderr: &File) {
    while let Some(watched) = watched.upgrade() {
        let ticks_before =
            watched
                .ticks_left
                .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        let has_timed_out = ticks_before == Ok(1);
        // The file can also have up to `MAX_STDERR` bytes from earlier events.
        let is_flooding = stderr.metadata().is_ok_and(|file| file.len() > 2 * MAX_STDERR);

        if is_flooding || has_timed_out {
            let reason = if is_flooding { KillReason::Floods } else { KillReason::Hangs };
            watched.kill_reason.get_or_init(|| reason);
            watched.end();
            return;
        }
        drop(watched);
        std::thread::sleep(TICK);
    }
}

/// Builds the command that starts a protocol program, except for its input and standard error.
fn program_command(words: &[String], is_debugged: bool) -> Command {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).stdout(Stdio::piped());

    // Without a fixed hash seed, Python iterates over a set of strings in another order each run.
    command.env("PYTHONHASHSEED", "0");
    // By default, Python prints in the system's encoding, which on Windows lacks most characters.
    command.env("PYTHONIOENCODING", "utf-8");

    // In its own process group, the program doesn't get Ctrl-C, and this process can end it in
    // order. But a debugger needs the terminal, which only this process's group can read.
    #[cfg(unix)]
    if !is_debugged {
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
    }
    #[cfg(not(unix))]
    let _ = is_debugged;
    command
}

fn flood_message() -> String {
    format!(
        "it wrote more than {} MiB to standard error for one event. Look for a loop that does not \
         end",
        MAX_STDERR >> 20
    )
}

impl Process {
    /// Spawns a protocol program and its watchdog thread. A program that `is_debugged` has no time
    /// limit, and may use the terminal.
    pub(super) fn start(words: &[String], is_debugged: bool) -> Result<Self, String> {
        let no_file = |error| {
            format!(
                "cannot create a file for its standard error: {error}. Set TMPDIR to another \
                 directory"
            )
        };
        // The file's name is removed when this function returns, and the open handles keep its
        // content.
        let file = tempfile::Builder::new().append(true).tempfile().map_err(no_file)?;
        let stderr = file.reopen().map_err(no_file)?;
        let watchdog_stderr = file.reopen().map_err(no_file)?;
        let (input, stdin) =
            Input::new().map_err(|error| format!("cannot create a pipe: {error}"))?;

        let mut command = program_command(words, is_debugged);
        command.stdin(stdin).stderr(file.as_file().try_clone().map_err(no_file)?);

        // The list is locked before the spawn, so that `end_all` can't miss a process that is
        // starting.
        let mut all = lock(&ALL);
        let mut child = command.spawn().map_err(|error| {
            format!(
                "cannot start {}: {error}. Name an installed program, and a script after it, as \
                 in \"python3 chat.py\"",
                words[0]
            )
        })?;

        let output = child.stdout.take().ok_or("it has no standard output")?;
        let watched = Arc::new(WatchedChild {
            child: Mutex::new(Some(child)),
            ticks_left: AtomicU32::new(0),
            kill_reason: OnceLock::new(),
        });
        let weak = Arc::downgrade(&watched);
        all.retain(|other| other.strong_count() > 0);
        all.push(weak.clone());
        if let Err(error) = std::thread::Builder::new()
            .name("watchdog".to_owned())
            .spawn(move || watch(&weak, &watchdog_stderr))
        {
            watched.end();
            return Err(format!("cannot start a thread: {error}"));
        }

        let limit = (!is_debugged).then_some(FIRST_ANSWER_TIMEOUT);
        Ok(Self {
            input: Some(input),
            output: BufReader::new(output),
            stderr,
            stderr_read: 0,
            limit,
            watched,
            status: None,
            has_ended_by_itself: false,
        })
    }

    pub(super) fn begin_event(&self) {
        self.watched.set_timeout(self.limit.unwrap_or_default());
    }

    /// Returns what the program has written to standard error during the event.
    pub(super) fn finish_event(&mut self) -> Result<String, String> {
        if let Some(input) = &mut self.input {
            input.note_answer();
        }
        self.watched.set_timeout(Duration::ZERO);
        // Only the first event gets the longer timeout.
        if self.limit.is_some() {
            self.limit = Some(ANSWER_TIMEOUT);
        }

        let mut new = Vec::new();
        let unreadable = |error: io::Error| format!("cannot read its standard error: {error}");
        let count =
            (&self.stderr).take(MAX_STDERR + 1).read_to_end(&mut new).map_err(unreadable)? as u64;
        if count > MAX_STDERR {
            return Err(flood_message());
        }

        self.stderr_read += count;
        if self.stderr_read > MAX_STDERR {
            // Empty the file to limit its size. The program appends, so it continues at the new
            // end.
            self.stderr.set_len(0).and_then(|()| self.stderr.rewind()).map_err(unreadable)?;
            self.stderr_read = 0;
        }
        Ok(String::from_utf8_lossy_owned(new))
    }

    pub(super) fn write(&mut self, value: &impl serde::Serialize) -> Result<(), String> {
        let mut line = serde_json::to_vec(value).map_err(|error| error.to_string())?;
        line.push(b'\n');
        let Some(input) = &mut self.input else { return Ok(()) };
        input.write(line).map_err(|error| format!("cannot write to it: {error}"))
    }

    pub(super) fn read_line(&mut self) -> Result<Vec<u8>, String> {
        let mut line = Vec::new();
        let read = (&mut self.output).take(MAX_LINE as u64).read_until(b'\n', &mut line);
        match line.last() {
            Some(b'\n') if read.is_ok() => Ok(line),
            _ if line.len() == MAX_LINE => {
                Err(format!("it printed a line of more than {} KiB", MAX_LINE >> 10))
            }
            _ => Err(self.explain_end()),
        }
    }

    /// Ends a program whose output has closed, and returns a sentence that says what happened.
    fn explain_end(&mut self) -> String {
        // Give the program time to exit before killing it. An interpreter closes its output before
        // it exits, and its own status says more than that of the signal.
        let closed = Instant::now();
        while closed.elapsed() < EXIT_TIMEOUT / 2 && self.watched.is_running() {
            std::thread::sleep(EXIT_TIMEOUT / 200);
        }
        self.has_ended_by_itself =
            !self.watched.is_running() && self.watched.kill_reason.get().is_none();
        let status = self.watched.end();
        self.status = status;

        match self.watched.kill_reason.get() {
            Some(KillReason::Floods) => flood_message(),
            Some(KillReason::Hangs) => format!(
                "it did not answer within {} s. It loops or waits, or without the Python module \
                 it did not print and flush {{\"do\":\"done\"}} with a line feed. For a debugger, \
                 --protocol-debug lifts this limit",
                self.limit.unwrap_or_default().as_secs()
            ),
            None if status.is_some_and(|status| status.success()) => {
                "it has ended (exit status: 0), but has to read events until its input closes. In \
                 Python, run() does that"
                    .to_owned()
            }
            None => format!(
                "it has ended{}",
                status.map(|status| format!(" ({status})")).unwrap_or_default()
            ),
        }
    }

    /// Returns whether the program has exited without reading its first event, as an interpreter
    /// does that can't find or parse its script.
    pub(super) fn has_never_started(&mut self) -> bool {
        let has_ended = self.status.is_some() || self.watched.kill_reason.get().is_some();
        has_ended && self.input.take().is_some_and(Input::close_unread)
    }

    /// Returns whether the program was killed by a signal from outside, as a scheduler or a lack of
    /// memory sends one. A crash has other signals.
    pub(super) fn was_killed(&self) -> bool {
        /// The signals that come from outside: SIGHUP, SIGINT, SIGKILL and SIGTERM.
        const SIGNALS: [i32; 4] = [1, 2, 9, 15];
        let Some(status) = self.status else { return false };
        #[cfg(unix)]
        let signal = std::os::unix::process::ExitStatusExt::signal(&status);
        #[cfg(not(unix))]
        let signal = None;
        // A shell reports the signal of its child in its own exit code.
        let signal = signal.or_else(|| status.code()?.checked_sub(128));
        self.has_ended_by_itself && signal.is_some_and(|signal| SIGNALS.contains(&signal))
    }

    /// Returns whether the program has exited the way programs do on SIGTERM: by the signal, or
    /// with the exit code of a handler.
    pub(super) fn may_have_been_stopped(&self) -> bool {
        const SIGTERM: i32 = 15;
        let Some(status) = self.status else { return false };
        #[cfg(unix)]
        if std::os::unix::process::ExitStatusExt::signal(&status) == Some(SIGTERM) {
            return true;
        }
        status.success() || status.code() == Some(128 + SIGTERM)
    }

    /// Kills the program after a failure. Returns the end of what it has written to standard error
    /// during the event.
    pub(super) fn abort(&mut self) -> String {
        const TAIL: u64 = 16 << 10;
        self.watched.end();
        let length = self.stderr.metadata().map_or(0, |file| file.len());
        let mut tail = Vec::new();
        let start = SeekFrom::Start(self.stderr_read.max(length.saturating_sub(TAIL)));
        // A read error is ignored, since the failure message is useful without this text.
        let _ =
            self.stderr.seek(start).and_then(|_| (&self.stderr).take(TAIL).read_to_end(&mut tail));
        String::from_utf8_lossy_owned(tail)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.input = None;
        if lock(&self.watched.child).is_some() {
            self.watched.set_timeout(EXIT_TIMEOUT);
            // Wait for the program's output to end, which it does when the program exits or the
            // watchdog kills it.
            let _ = io::copy(&mut self.output, &mut io::sink());
        }
        self.watched.end();
    }
}

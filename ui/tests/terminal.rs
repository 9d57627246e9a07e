//! Runs the dashboard on a pseudo-terminal, and checks that it always restores the terminal.
#![cfg(unix)]

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::testing::diagnosis::completed;
use rumormill_scenario::testing::snapshots;
use rumormill_scenario::values::LinkChange;
use rumormill_ui::{ColorDepth, GlyphSet, Options, Switching, ThemeName};
use std::io::{Read as _, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::time::Duration;
use std::{assert_matches, thread};

/// Other tests may slow down the machine.
const TIMEOUT: Duration = Duration::from_secs(90);

/// Exit code if the dashboard reports that the terminal was closed.
const TERMINAL_CLOSED: i32 = 77;

/// Environment variable with flags for the child process, separated by spaces.
const FLAGS: &str = "RUMORMILL_UI_TEST";

/// The child process is this test program with these arguments, so no other program has to be
/// built.
const CHILD: [&str; 4] = ["--exact", "dashboard_process", "--ignored", "--nocapture"];

/// Not a test, but the child process of the others.
#[test]
#[ignore = "started by the other tests on a pseudo-terminal"]
fn dashboard_process() {
    let Ok(flags) = std::env::var(FLAGS) else { return };
    let has_flag = |name: &str| flags.split(' ').any(|flag| flag == name);
    let options = Options {
        theme: if has_flag("mono") { ThemeName::Mono } else { ThemeName::Default },
        glyphs: if has_flag("ascii") { GlyphSet::Ascii } else { GlyphSet::Unicode },
        colors: if has_flag("rgb") { ColorDepth::Rgb } else { ColorDepth::Sixteen },
        ..Options::default()
    };
    let print_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        rumormill_ui::terminal::restore_terminal();
        print_panic(info);
    }));
    let mut given = false;
    let latest = || {
        (!std::mem::replace(&mut given, true))
            .then(|| completed(snapshots::snapshot(snapshots::TICK)))
    };
    let suspended = AtomicBool::new(false);
    let mut commands = Vec::new();
    let on_command = |command: HostCommand| {
        assert!(!has_flag("panic"), "requested panic");
        // Simulates SIGCONT.
        if command == HostCommand::Playback(PlaybackRequest::TogglePause) {
            rumormill_ui::terminal::resume();
        }
        commands.push(command);
    };
    let on_suspend = || suspended.store(true, Ordering::Relaxed);

    let result = rumormill_ui::terminal::serve(
        options,
        Switching::Allowed,
        latest,
        &suspended,
        on_command,
        on_suspend,
    );
    if let Err(error) = result {
        // Output to a closed terminal is lost, so the exit code reports it.
        if has_flag("hang-up") {
            std::process::exit(if error.kind() == std::io::ErrorKind::BrokenPipe {
                TERMINAL_CLOSED
            } else {
                1
            });
        }
        panic!("{error}");
    }
    println!(
        "ended{} {commands:?}",
        if suspended.load(Ordering::Relaxed) { " suspended" } else { "" }
    );
}

/// The content of the terminal.
struct Screen {
    parser: Mutex<vt100::Parser>,
    drawn: Condvar,
}

impl Screen {
    fn draw(&self, bytes: &[u8]) {
        self.parser.lock().expect("the screen").process(bytes);
        self.drawn.notify_all();
    }
}

struct Session {
    screen: Arc<Screen>,
    keys: Box<dyn Write + Send>,
    child: Box<dyn Child + Send + Sync>,
    // The terminal closes when this, `keys` and the reader are dropped.
    master: Box<dyn MasterPty + Send>,
    /// Ends the reader after the next output.
    stop_reader: Arc<AtomicBool>,
    reader: thread::JoinHandle<()>,
}

impl Session {
    fn start(columns: u16, rows: u16, flags: &str) -> Self {
        let size = PtySize { rows, cols: columns, ..PtySize::default() };
        let pair = native_pty_system().openpty(size).expect("a pseudo-terminal");
        let own = std::env::args_os().next().expect("this test's own path");
        let mut command = if flags.contains("hang-up") {
            // Ignores SIGHUP like nohup, which would end the process before the dashboard notices
            // the closed terminal.
            let mut command = CommandBuilder::new("sh");
            command.args(["-c", "trap '' HUP; exec \"$0\" \"$@\""]);
            command.arg(own);
            command
        } else {
            CommandBuilder::new(own)
        };
        command.args(CHILD);
        command.env(FLAGS, flags);
        command.env("TERM", "xterm-256color");
        command.env("LC_ALL", "C.UTF-8");
        command.env_remove("NO_COLOR");
        let child = pair.slave.spawn_command(command).expect("the child process starts");
        let keys = pair.master.take_writer().expect("a writer");
        let mut reader = pair.master.try_clone_reader().expect("a reader");
        let parser = vt100::Parser::new(
            rows.try_into().expect("rows"),
            columns.try_into().expect("columns"),
            0,
        );
        let screen = Arc::new(Screen { parser: Mutex::new(parser), drawn: Condvar::new() });
        let seen = Arc::clone(&screen);
        let stop_reader = Arc::new(AtomicBool::new(false));
        let ends = Arc::clone(&stop_reader);
        let reader = thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = reader.read(&mut bytes) {
                if ends.load(Ordering::SeqCst) {
                    break;
                }
                seen.draw(&bytes[..count]);
            }
        });
        Self { screen, keys, child, master: pair.master, stop_reader, reader }
    }

    #[track_caller]
    fn wait_for(&self, what: &str, is_there: impl Fn(&vt100::Screen) -> bool) {
        let parser = self.screen.parser.lock().expect("the screen");
        let (parser, waited) = self
            .screen
            .drawn
            .wait_timeout_while(parser, TIMEOUT, |parser| !is_there(parser.screen()))
            .expect("the screen");
        assert!(
            !waited.timed_out(),
            "timed out waiting for {what}:\n{}",
            parser.screen().contents()
        );
    }

    #[track_caller]
    fn wait_for_text(&self, text: &str) {
        self.wait_for(text, |screen| screen.contents().contains(text));
    }

    fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).expect("the terminal accepts input");
    }

    #[track_caller]
    fn wait_until_restored(&self) {
        self.wait_for("the restored terminal", |screen| {
            !screen.alternate_screen()
                && !screen.bracketed_paste()
                && !screen.hide_cursor()
                && screen.mouse_protocol_mode() == vt100::MouseProtocolMode::None
        });
    }
}

#[test]
fn session_draws_reacts_and_restores_the_terminal() {
    let mut session = Session::start(120, 36, "");
    session.wait_for_text("Events");
    session.wait_for("the dashboard's own screen", |screen| {
        screen.alternate_screen() && screen.bracketed_paste() && screen.hide_cursor()
    });
    session.press("jjj");
    session.wait_for_text("▎◐ n3");
    session.press("\r");
    session.wait_for_text("Peers of n3");
    session.press("8");
    session.wait_for_text("following");
    let size = PtySize { rows: 24, cols: 80, ..PtySize::default() };
    let rows = size.rows.try_into().expect("rows");
    let columns = size.cols.try_into().expect("columns");
    session.screen.parser.lock().expect("the screen").screen_mut().set_size(rows, columns);
    session.master.resize(size).expect("a smaller terminal");
    // Small pages have no frames.
    session.wait_for_text("\n── Logs ");
    session.press("7");
    session.wait_for_text("Active faults");
    session.press("q");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_until_restored();
}

#[test]
fn panic_restores_the_terminal_before_its_message() {
    let mut session = Session::start(120, 36, "panic");
    session.wait_for_text("Events");
    session.press("P");
    assert!(!session.child.wait().expect("it ends").success());
    session.wait_until_restored();
    session.wait_for_text("requested panic");
}

#[test]
fn dashboard_works_without_colors_and_unicode() {
    let mut session = Session::start(80, 24, "mono ascii");
    session.wait_for_text(">o n0   in sync");
    session.press("\u{3}");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_until_restored();
}

/// What a terminal answers about its colors, and then about itself.
fn answer(foreground: &str, background: &str) -> String {
    format!("\x1b]10;rgb:{foreground}\x07\x1b]11;rgb:{background}\x1b\\\x1b[?62c")
}

/// The color of the status, which says that a node is down.
fn status_color(session: &Session) -> vt100::Color {
    session.wait_for_text("n2 is down");
    let parser = session.screen.parser.lock().expect("the screen");
    status_cell(parser.screen()).expect("a status").fgcolor()
}

fn status_cell(screen: &vt100::Screen) -> Option<&vt100::Cell> {
    (0..80).filter_map(|column| screen.cell(0, column)).find(|cell| cell.contents() == "✗")
}

/// Waits until the status has a color of a palette, and returns its brightness.
fn palette_brightness(session: &Session) -> u32 {
    session.wait_for("a palette", |screen| {
        status_cell(screen).is_some_and(|cell| matches!(cell.fgcolor(), vt100::Color::Rgb(..)))
    });
    let vt100::Color::Rgb(red, green, blue) = status_color(session) else {
        panic!("the palette is gone")
    };
    u32::from(red) + u32::from(green) + u32::from(blue)
}

#[test]
fn palette_suits_the_background_however_late_the_answer_is() {
    let [on_dark, on_light] =
        [("ffff/ffff/ffff", "0000/0000/0000"), ("0000/0000/0000", "ffff/ffff/ffff")].map(
            |(text, background)| {
                let mut session = Session::start(80, 24, "rgb");
                assert_matches!(status_color(&session), vt100::Color::Idx(..16));
                session.press(&answer(text, background));
                let brightness = palette_brightness(&session);

                session.press("q");
                assert!(session.child.wait().expect("it ends").success());
                session.wait_for_text("ended [Playback(Quit)]");
                brightness
            },
        );
    assert!(on_dark > on_light, "{on_dark} and {on_light}");
}

#[test]
fn keys_around_the_answer_are_kept() {
    let mut session = Session::start(80, 24, "rgb");
    session.wait_for("the dashboard's own screen", vt100::Screen::alternate_screen);
    session.press(&format!("\x1b[B{}N", answer("ffff/ffff/ffff", "1111/1111/1b1b")));
    palette_brightness(&session);

    session.press("q");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_for_text("ended [Node(1, Mine { blocks: 1 }), Playback(Quit)]");
}

#[test]
fn missing_terminal_is_an_error() {
    let output =
        std::process::Command::new(std::env::args_os().next().expect("this test's own path"))
            .args(CHILD)
            .env(FLAGS, "")
            .stdin(std::process::Stdio::null())
            .output()
            .expect("the child process starts");
    assert!(!output.status.success());
    let words = String::from_utf8_lossy(&output.stdout).into_owned()
        + &String::from_utf8_lossy(&output.stderr);
    assert!(words.contains("needs a terminal"), "{words}");
}

#[test]
fn ctrl_z_restores_the_terminal() {
    let mut session = Session::start(80, 24, "");
    session.wait_for_text("Events");
    // Instead of suspending, the child process stops the dashboard after Ctrl-Z.
    session.press("\u{1a}");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_until_restored();
    session.wait_for_text("ended suspended");
}

#[test]
fn faults_are_injected_with_keys() {
    let mut session = Session::start(80, 24, "");
    session.wait_for_text("Events");
    session.press("jjjjj");
    session.wait_for_text("▎● n5");
    session.press("oo");
    session.wait_for_text("link n5-n6");
    session.press("l");
    session.wait_for_text("Latency on link n5-n6");
    session.press("350");
    session.wait_for_text("350 ms");
    session.press("\x1b[B");
    session.press("90\r");
    session.wait_for("the pop-up gone", |screen| !screen.contents().contains("Latency on"));
    session.press("x");
    session.wait_for_text("Kill n5");
    session.press("\x1b");
    session.wait_for("the pop-up gone", |screen| !screen.contents().contains("Kill n5"));
    session.press("7C");
    session.wait_for_text("Undo all 2 faults");
    session.press("\r");
    session.wait_for("the pop-up gone", |screen| !screen.contents().contains("Undo all 2 faults"));
    session.press("q");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_until_restored();
    let latency = Fault::link(5, Some(6), LinkChange::latency(Duration::from_millis(350)));
    let commands = [
        HostCommand::inject(latency, Some(Duration::from_secs(90))),
        HostCommand::inject(Fault::HEAL, None),
        HostCommand::Playback(PlaybackRequest::Quit),
    ];
    let expected = format!("ended {:?}", commands).replace(' ', "");
    session.wait_for(&expected, |screen| {
        screen.contents().replace(['\n', ' '], "").contains(&expected)
    });
}

#[test]
fn cursor_is_shown_only_in_a_text_field() {
    let mut session = Session::start(80, 24, "");
    session.wait_for_text("Events");
    session.press(":ab");
    session.wait_for("the cursor after the text", |screen| {
        !screen.hide_cursor() && screen.cursor_position() == (23, 4)
    });

    session.press("\x03");
    session
        .wait_for("no cursor", |screen| screen.hide_cursor() && !screen.contents().contains(":ab"));
    session.press("q");
    assert!(session.child.wait().expect("it ends").success());
}

#[test]
fn resume_sets_up_the_terminal_again() {
    let mut session = Session::start(80, 24, "");
    session.wait_for_text("Events");
    // A shell has used the terminal in the meantime.
    session.screen.draw(b"\x1b[?1049l\x1b[?25h\x1b[2J");
    session.wait_for("the shell's screen", |screen| !screen.alternate_screen());
    session.press("P");
    session.wait_for("the dashboard's own screen", |screen| {
        screen.alternate_screen() && screen.hide_cursor()
    });
    session.wait_for_text("Events");
    session.press("q");
    assert!(session.child.wait().expect("it ends").success());
    session.wait_until_restored();
}

#[test]
#[cfg_attr(
    not(target_os = "linux"),
    ignore = "other systems report a closed terminal in their own ways"
)]
fn closed_terminal_ends_the_dashboard() {
    let mut session = Session::start(80, 24, "hang-up");
    session.wait_for_text("Events");
    session.stop_reader.store(true, Ordering::SeqCst);
    // Causes output, after which the reader ends.
    session.press("j");
    let Session { screen, keys, mut child, master, reader, .. } = session;
    reader.join().expect("the reader ends");
    drop((keys, master));
    let mut killer = child.clone_killer();
    let (tell, ended) = mpsc::channel();
    thread::spawn(move || tell.send(child.wait().expect("a child")));
    let Ok(status) = ended.recv_timeout(TIMEOUT) else {
        killer.kill().expect("it can be killed");
        panic!(
            "it continues without a terminal: {}",
            screen.parser.lock().expect("the screen").screen().contents()
        );
    };
    assert_eq!(status.exit_code(), TERMINAL_CLOSED as u32, "{status:?}");
}

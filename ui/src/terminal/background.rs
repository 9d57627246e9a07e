//! Asks the terminal for the color of its background, and picks the answer out of the keys.
//!
//! The answer is `ESC ] 11;rgb:1e1e/1e1e/2e2e`, and then a bell or `ESC \`. It shares the input
//! with the user, and can arrive late or in pieces. So it is read from the same stream of events as
//! the keys: none of its characters acts as a key, and no key is lost.

use super::keyboard::event::TerminalEvent;
use crate::app::options::Options;
use crate::keys::{Input, Key, KeyCode};
use crate::style::contrast::Rgb;
use crate::style::palette::ColorDepth;
use crate::style::theme::ThemeName;
use std::io::{self, Write as _};
use std::time::{Duration, Instant};

const QUESTION: &[u8] = b"\x1b]11;?\x1b\\";
/// How long the first frame waits for the terminal to report its background color. A later answer
/// still applies.
pub(super) const WAIT: Duration = Duration::from_millis(150);
/// The longest pause within the terminal's answer about its background. After that, characters
/// count as keys again.
const MAX_PAUSE: Duration = Duration::from_secs(3);
/// How long an answer to the background color query is expected. Some terminals never give one.
const MAX_DELAY: Duration = Duration::from_secs(6);

/// Asks the terminal for its background color, unless the user has chosen a theme or the answer
/// would be of no use. Returns whether it asked.
pub(super) fn ask(options: &Options) -> io::Result<bool> {
    // GNU screen passes the question on to all of its terminals, and Eterm prints it.
    let cannot_answer = std::env::var("TERM")
        .is_ok_and(|term| term.starts_with("screen.") || term.starts_with("Eterm"));
    if options.theme != ThemeName::Default || options.colors == ColorDepth::Sixteen || cannot_answer
    {
        return Ok(false);
    }

    let mut out = super::output();
    out.write_all(QUESTION)?;
    out.flush()?;
    Ok(true)
}

#[derive(Default)]
enum State {
    #[default]
    Keys,
    /// The last event was Esc, which may be the first byte of the terminal's answer about its
    /// background color.
    AfterEscape,
    /// The terminal's answer is being read, and this is its text so far.
    Answer(String),
    /// The terminal's answer has ended with Esc, so the backslash of its `ESC \` terminator
    /// follows.
    AfterAnswer,
}

/// A filter that picks the terminal's answers to the background color query out of the input
/// events.
#[derive(Default)]
pub(super) struct AnswerFilter {
    state: State,
    last_event: Option<Instant>,
    /// The background color that the terminal has reported, until it is taken.
    pub(super) background: Option<Rgb>,
    /// When the terminal was asked for its background color, while the answer is pending.
    asked: Option<Instant>,
}

impl AnswerFilter {
    pub(super) fn expect(&mut self, asked: Instant) {
        self.asked = Some(asked);
    }

    /// Returns the user input in an event, or `None` if the event is part of the terminal's answer.
    pub(super) fn filter(&mut self, event: TerminalEvent, now: Instant) -> Option<Input> {
        let input = match event {
            TerminalEvent::Input(input) => input,
            TerminalEvent::Answer => {
                self.state = State::Answer(String::new());
                self.last_event = Some(now);
                return None;
            }
        };
        let (Input::Key(key) | Input::Alt(key)) = input else {
            return Some(input);
        };
        let has_alt = matches!(input, Input::Alt(_));

        // An answer that has paused for too long, or hasn't begun in time, is given up.
        if self.last_event.is_some_and(|last| now.duration_since(last) > MAX_PAUSE) {
            self.state = State::Keys;
        }
        if self.asked.is_some_and(|asked| now.duration_since(asked) > MAX_DELAY) {
            self.asked = None;
        }
        self.last_event = Some(now);

        let is_part_of_answer = self.consume(key, has_alt);
        if is_part_of_answer { None } else { Some(input) }
    }

    /// Advances the filter by one key, and returns whether the key was part of the terminal's
    /// answer to the background color query.
    fn consume(&mut self, Key { code, control }: Key, has_alt: bool) -> bool {
        let is_bell = code == KeyCode::Char('g') && control;
        // `ESC \` arrives as Alt with a backslash, unless there is a pause between its bytes.
        let is_terminator = is_bell || (has_alt && code == KeyCode::Char('\\'));
        let is_expected = self.asked.is_some();

        let (state, is_consumed) = match (std::mem::take(&mut self.state), code) {
            // Esc and `]` begin an answer if one is expected, and are the user's keys otherwise.
            (_, KeyCode::Char(']')) if has_alt && is_expected => {
                (State::Answer(String::new()), true)
            }
            (State::AfterEscape, KeyCode::Char(']')) if is_expected => {
                (State::Answer(String::new()), true)
            }
            (State::AfterAnswer, KeyCode::Char('\\')) => (State::Keys, true),

            (State::Answer(text), _) if is_terminator => {
                self.read(&text);
                (State::Keys, true)
            }
            (State::Answer(text), KeyCode::Esc) if parse(&text).is_some() => {
                self.read(&text);
                (State::AfterAnswer, true)
            }
            (State::Answer(mut text), KeyCode::Char(character))
                if !control && can_follow(&text, character) =>
            {
                text.push(character);
                (State::Answer(text), true)
            }
            // The user has typed between two pieces of an answer, which goes on after this key. An
            // answer that has no text yet was only Alt-], and the arms below end it.
            (State::Answer(text), _) if !text.is_empty() => (State::Answer(text), false),

            (_, KeyCode::Esc) => (State::AfterEscape, false),
            _ => (State::Keys, false),
        };
        self.state = state;
        is_consumed
    }

    fn read(&mut self, text: &str) {
        if text.starts_with("11;") {
            self.asked = None;
            self.background = parse(text);
        }
    }
}

/// Returns whether a character continues the terminal's answer about a color: `11;rgb:` or
/// `11;rgba:`, and groups of hex digits with slashes between them.
fn can_follow(text: &str, character: char) -> bool {
    if let Some((_, color)) = text.split_once(':') {
        return color.len() < "0000/0000/0000/0000".len()
            && (character.is_ascii_hexdigit() || character == '/');
    }
    let longer = format!("{text}{character}");
    ["10;rgb:", "10;rgba:", "11;rgb:", "11;rgba:"].iter().any(|start| start.starts_with(&longer))
}

/// Parses the color in a terminal's answer such as `11;rgb:1e1e/1e1e/2e2e`. Each component has one
/// to four hex digits.
fn parse(text: &str) -> Option<Rgb> {
    let part = |digits: &str| {
        let highest = [0xf, 0xff, 0xfff, 0xffff].get(digits.len().checked_sub(1)?)?;
        u8::try_from(u32::from_str_radix(digits, 16).ok()? * 255 / highest).ok()
    };
    let mut parts = text.split_once(':')?.1.split('/').map(part);
    Some(Rgb([parts.next()??, parts.next()??, parts.next()??]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NORD: Option<Rgb> = Some(Rgb([0x2e, 0x34, 0x40]));

    fn pressed(key: &str) -> TerminalEvent {
        TerminalEvent::Input(Input::Key(key.parse().unwrap()))
    }

    /// Feeds a text in which `<` and `>` stand for `ESC ]` and `ESC \` in one piece, `~` for Esc,
    /// and `|` for a pause that is too long. Returns the keys that are left, and the background.
    fn filtered(text: &str) -> (String, Option<Rgb>) {
        let mut answers = AnswerFilter::default();
        let mut now = Instant::now();
        answers.expect(now);
        let mut keys = String::new();
        for character in text.chars() {
            let event = match character {
                '<' => TerminalEvent::Answer,
                '>' => TerminalEvent::Input(Input::Alt("\\".parse().unwrap())),
                '\x07' => pressed("Ctrl-G"),
                '\x03' => pressed("Ctrl-C"),
                '~' => pressed("Esc"),
                '|' => {
                    now += Duration::from_millis(1);
                    continue;
                }
                _ => pressed(&character.to_string()),
            };
            now += MAX_PAUSE;
            keys.extend(answers.filter(event, now).map(|_| character));
        }
        (keys, answers.background)
    }

    #[test]
    fn answer_is_no_key_and_loses_none() {
        for answer in
            ["<11;rgb:2e2e/3434/4040>", "<11;rgb:2E/34/40\x07", "<11;rgba:2e2e/3434/4040/ffff~\\"]
        {
            assert_eq!(filtered(&format!("3j{answer}q")), ("3jq".to_owned(), NORD), "{answer:?}");
        }
    }

    #[test]
    fn answer_can_arrive_in_pieces_with_keys_between_them() {
        assert_eq!(filtered("~]11;rgjb:2e2e/34k34/4040>q"), ("~jkq".to_owned(), NORD));
    }

    #[test]
    fn only_the_background_counts() {
        assert_eq!(
            filtered("<11;rgb:2e2e/3434/4040><10;rgb:ffff/ffff/ffff>"),
            (String::new(), NORD)
        );
        assert_eq!(filtered("<11;rgb:2e2e2/34/40>"), (String::new(), None));
    }

    #[test]
    fn keys_that_look_like_an_answer_stay_keys() {
        assert_eq!(filtered("<q1").0, "q1");
        assert_eq!(filtered("<11;rgb:2e\x03").0, "\x03");
        assert_eq!(filtered("|~]1").0, "~]1");
        assert_eq!(filtered("<11;rgb:2e|3").0, "3");
        assert_eq!(filtered("<11;rgb:0/0/0>~]1").0, "~]1");
    }
}

use super::*;

#[test]
fn command_line_is_valid() {
    Arguments::command().debug_assert();
}

#[test]
fn help_lists_each_command_once() {
    let mut program = help::group_commands(Arguments::command());
    let page = program.render_help().to_string();
    for command in Arguments::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        assert_eq!(page.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{}:\n{page}", command.get_name());
    }
}

#[test]
fn short_help_of_a_node_fits_on_a_screen_and_begins_with_examples() {
    let help =
        |flag| Arguments::command().term_width(80).try_get_matches_from(["rumormill", "node", flag]).unwrap_err().to_string();
    let short = help("-h");
    assert!(short.lines().count() < 24 && short.lines().all(|line| line.len() <= 80), "{short}");
    assert!(short.find("Examples").unwrap() < short.find("Arguments").unwrap(), "{short}");
    assert!(help("--help").contains("--max-inbound") && help("--help").contains("The node keeps trying"));
}

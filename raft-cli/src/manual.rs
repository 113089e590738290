//! The manual page and the shell completion, generated from the definition of the command line.

use clap::{Arg, Command};
use clap_complete::Shell;

use crate::arguments;
use crate::failure::MEANINGS;
use crate::output::Output;

const DESCRIPTION: &str = "\
raftcore takes the folder of a host, whether it is running or stopped. It reaches a running host
through a local socket, for users who may write the folder. Before a command that can lose data it
prints what would be lost, and asks for confirmation. Progress and prompts go to standard error.
";

pub(crate) fn completion(shell: Shell) -> Output {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut arguments::command(), "raftcore", &mut script);
    Output::raw(script)
}

/// One page with all commands, in man(7) format.
pub(crate) fn page() -> Output {
    let mut root = arguments::command();
    root.build();
    let version = env!("CARGO_PKG_VERSION");
    let mut page = format!(".TH RAFTCORE 1 \"\" \"raftcore {version}\"\n.nh\n.ad l\n");
    page += &format!(".SH NAME\nraftcore \\- {}\n", about(&root));
    page += ".SH SYNOPSIS\n.B raftcore\n.I command\n[options] [arguments]\n";
    page += &format!(".SH DESCRIPTION\n{DESCRIPTION}.SH OPTIONS\n");
    page.extend(root.get_arguments().map(argument));
    page += ".SH COMMANDS\n";
    describe(&mut root, &mut page);
    page += ".SH EXIT STATUS\n";
    page.extend((0..).zip(MEANINGS).map(|(code, text)| format!(".TP\n.B {code}\n{text}\n")));
    Output::raw((page + ".SH SEE ALSO\n.BR raftcore (3)\n").into())
}

fn describe(command: &mut Command, page: &mut String) {
    if command.has_subcommands() {
        let inner = command.get_subcommands_mut().filter(|inner| inner.get_name() != "help");
        return inner.for_each(|inner| describe(inner, page));
    }
    let usage = command.render_usage().to_string();
    let usage = roff(usage.trim_start_matches("Usage: "));
    *page += &format!(".SS {usage}\n{}.\n", about(command));
    let own = command.get_arguments().filter(|it| !it.is_global_set() && it.get_id() != "help");
    page.extend(own.map(argument));
}

fn about(command: &Command) -> String {
    roff(&command.get_about().map(ToString::to_string).unwrap_or_default())
}

fn argument(arg: &Arg) -> String {
    let short = arg.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    let mut help = arg.get_help().map(ToString::to_string).unwrap_or_default();
    if let Some(default) = arg.get_default_values().first().filter(|it| *it != "false") {
        help += &format!(" [default: {}]", default.display());
    }
    format!(".TP\n.B {}\n\\&{}\n", roff(&format!("{short}{arg}")), roff(&help))
}

fn roff(text: &str) -> String {
    text.replace('\\', "\\e").replace('-', "\\-").replace('`', "\\(ga")
}

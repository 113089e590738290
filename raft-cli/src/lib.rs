//! The command-line tool `raftcore`, which operates the hosts of a replicated service. This crate
//! is a library only because the Python package embeds the tool.
//!
//! The module `arguments` defines the command line, and the modules `commands` and `certs` execute
//! it. They reach a running host through `running`, and a stopped host's data folder through
//! `stopped`. Each command returns an `Output`, which has a text form and a JSON form.
#![deny(unsafe_code)]

mod arguments;
mod certs;
mod channel;
mod commands;
mod contents;
mod failure;
mod files;
mod folder;
mod manual;
mod output;
mod running;
mod shell;
mod stopped;
mod system;
mod target;
mod terminal;
mod wording;

use std::ffi::OsString;

use clap::ArgMatches;

use arguments::Arguments;
use commands::{
    backup, found, groups, keep, log, maintenance, members, probes, recover, restore, status,
};
use failure::{Code, Failure, Result};
use output::Output;

/// Runs a command line, whose first word is the program's name. Returns the exit code.
///
/// The process must exit after `run` returns, because a command may have changed the process's user
/// id.
#[must_use]
pub fn run(words: Vec<OsString>) -> u8 {
    let is_json = words.iter().take_while(|word| *word != "--").any(|word| word == "--json");
    let output = match arguments::command().try_get_matches_from(words) {
        Ok(matches) => dispatch(&matches),
        Err(error) if !error.use_stderr() => Ok(Output::raw(error.to_string().into())),
        Err(error) if is_json => {
            let words: Vec<_> = error.to_string().split_whitespace().map(str::to_owned).collect();
            Err(Failure::usage(words.join(" ").trim_start_matches("error: ")))
        }
        Err(error) => {
            error.to_string().lines().for_each(terminal::tell);
            return Code::Usage as u8;
        }
    };
    output.unwrap_or_else(Output::from).finish(is_json)
}

fn dispatch(mut matches: &ArgMatches) -> Result<Output> {
    let mut words = Vec::new();
    while let Some((word, inner)) = matches.subcommand() {
        words.push(word);
        matches = inner;
    }
    let arguments = &Arguments(matches);
    match words[..] {
        ["found"] => found::found(arguments),
        ["status"] => status::status(arguments),
        ["ready"] => probes::ready(arguments),
        ["alive"] => probes::alive(arguments),
        ["wait-safe-to-stop"] => probes::wait_safe_to_stop(arguments),
        ["members", "list"] => members::list(arguments),
        ["members", "add"] => members::add(arguments),
        ["members", "remove"] => members::remove(arguments),
        ["members", "replace"] => members::replace(arguments),
        ["members", "keep"] => keep::keep(arguments),
        ["leader", "show"] => members::show_leader(arguments),
        ["leader", "transfer"] => members::transfer(arguments),
        ["leader", "hand-over"] => members::hand_over(arguments),
        ["groups", "delete"] => groups::delete(arguments),
        ["snapshot"] => maintenance::snapshot(arguments),
        ["upgrade"] => maintenance::upgrade(arguments),
        ["verify"] => maintenance::verify(arguments),
        ["backup"] => backup::backup(arguments),
        ["restore"] => restore::restore(arguments),
        ["recover", "inspect"] => recover::inspect(arguments),
        ["recover", "continue"] => recover::carry_out(arguments),
        ["log", "list"] => log::list(arguments),
        ["log", "check"] => log::check(arguments),
        ["log", "show"] => log::show(arguments),
        ["log", "skip"] => log::skip(arguments),
        ["log", "accept"] => log::accept(arguments),
        ["certs", "init"] => certs::init(arguments),
        ["certs", "add"] => certs::add(arguments),
        ["certs", "renew"] => certs::renew(arguments),
        ["certs", "show"] => certs::show(arguments),
        ["certs", "authority", "begin"] => certs::begin(arguments),
        ["certs", "authority", "switch"] => certs::switch(arguments),
        ["certs", "authority", "finish"] => certs::finish(arguments),
        ["completion"] => Ok(manual::completion(arguments.value("SHELL"))),
        ["manual"] => Ok(manual::page()),
        _ => Err(Failure::usage("name a command: `raftcore help` lists them")),
    }
}

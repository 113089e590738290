//! The definition of the command line. Help, completion and the manual page are generated from it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::{PathBufValueParser, TypedValueParser, ValueParser};
use clap::{Arg, ArgAction, ArgGroup, ArgMatches, Command, ValueHint, value_parser};
use clap_complete::Shell;
use raftcore_host::{Error, control, paths};

use crate::failure::MEANINGS;

/// The parsed arguments of the chosen subcommand.
pub(crate) struct Arguments<'a>(pub(crate) &'a ArgMatches);

impl Arguments<'_> {
    /// Returns the value of an argument that is required or has a default, and so is always
    /// present.
    pub(crate) fn value<T: Clone + Send + Sync + 'static>(&self, name: &str) -> T {
        self.0.get_one(name).cloned().expect("clap has checked the required argument")
    }

    pub(crate) fn values<T: Clone + Send + Sync + 'static>(&self, name: &str) -> Vec<T> {
        self.0.get_many(name).into_iter().flatten().cloned().collect()
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.0.get_flag(name)
    }

    pub(crate) fn path(&self, name: &str) -> Option<&Path> {
        self.0.get_one(name).map(PathBuf::as_path)
    }

    pub(crate) fn folder(&self) -> PathBuf {
        self.value("FOLDER")
    }

    /// The values of `--group`, sorted. Empty if the option was not given, or the command lacks it.
    pub(crate) fn groups(&self) -> Vec<u64> {
        let given = self.0.try_get_many("group").unwrap_or_default();
        let mut groups: Vec<u64> = given.into_iter().flatten().copied().collect();
        groups.sort_unstable();
        groups.dedup();
        groups
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.value("timeout")
    }
}

pub(crate) fn command() -> Command {
    let codes = MEANINGS.iter().enumerate().map(|(code, text)| format!("\n  {code}  {text}"));
    let global = |arg: Arg| arg.global(true).display_order(100);
    family("raftcore", "Operate the hosts of a replicated service, through their data folders")
        .bin_name("raftcore")
        .version(env!("CARGO_PKG_VERSION"))
        .after_help(format!("Exit codes:{}", codes.collect::<String>()))
        .arg(global(flag("json", "Write one JSON object to standard output")))
        .arg(global(flag("yes", "Confirm without a prompt").short('y')))
        .subcommand(found())
        .subcommands(probes())
        .subcommands([members(), leader(), stored_groups()])
        .subcommands(maintenance())
        .subcommands([backup(), restore(), recover(), log(), certs()])
        .subcommand(
            Command::new("completion")
                .about("Print a shell completion script")
                .arg(required("SHELL", "The shell").value_parser(value_parser!(Shell))),
        )
        .subcommand(Command::new("manual").about("Print the manual page, for `man -l -`"))
}

fn found() -> Command {
    let timeout = option("timeout", "SECONDS", "How long to wait for the other founders");
    on_host("found", "Found the new groups that wait on this host; type it once, on one founder")
        .after_help(
            "Never put this command into a unit, a manifest or a hook. Founders that have lost \
             their folders would then found a second, empty cluster.",
        )
        .arg(timeout.value_parser(seconds).default_value("60"))
}

fn probes() -> [Command; 4] {
    [
        on_groups("status", "Show the groups of a running or stopped host", "10")
            .arg(flag("watch", "Refresh every second").short('w')),
        on_groups("ready", "Succeed if every group has joined, sees a leader and keeps up", "60")
            .arg(flag("wait", "Retry until the timeout, even if the host is not running yet")),
        on_groups("alive", "Succeed if the host responds and no group has stopped", "10"),
        on_groups(
            "wait-safe-to-stop",
            "Wait until this host can stop without losing a quorum",
            "60",
        )
        .arg(path(
            "leave-if-unlisted",
            "FILE",
            "First remove this host, and discard its data, if the list of `members keep` lacks it",
        )),
    ]
}

fn members() -> Command {
    let address =
        || required("ADDRESS", "The new host's address, as name:port").value_parser(short_address);
    family("members", "List, add, remove, replace and keep members").subcommands([
        on_groups("list", "List the members", "10"),
        on_groups("add", "Add a host, correct its address, or replace its lost disk", "600")
            .args([host("HOST", "The id of the host"), address()])
            .arg(flag("learner", "Add the host as a permanent learner"))
            .arg(flag("wait", "Wait until the machine at the address has its role")),
        on_groups("remove", "Remove a host from its groups", "60")
            .arg(host("HOST", "The id of the host")),
        on_groups("replace", "Add a host in the role of another, and remove that", "600").args([
            host("OLD", "The id of the host to remove"),
            host("NEW", "The id of the host to add"),
            address(),
        ]),
        on_groups("keep", "Keep adding and removing members to match a list", "10").args([
            required("FILE", "The wanted hosts as ID=ADDRESS, on lines or between commas")
                .value_parser(place(paths::other)),
            option("gone-after", "SECONDS", "How long a host must be down before its removal")
                .value_parser(seconds)
                .default_value("60"),
        ]),
    ])
}

fn leader() -> Command {
    family("leader", "Show and transfer the leadership").subcommands([
        on_groups("show", "Show which host is the leader", "10"),
        on_groups("transfer", "Make a host the leader of its groups", "10")
            .after_help("If set, preferred_leaders normally undoes a transfer to another host.")
            .arg(host("HOST", "The id of the host")),
        on_groups("hand-over", "Transfer the leadership away from this host", "10")
            .after_help("If set, preferred_leaders normally undoes a hand-over to another host."),
    ])
}

fn stored_groups() -> Command {
    let delete = on_groups("delete", "Delete this host's data of groups that do not run", "60")
        .mut_arg("group", |it| it.required(true).help("Group ids"));
    family("groups", "Delete groups from a running or stopped host").subcommand(delete)
}

fn maintenance() -> [Command; 3] {
    [
        on_groups("snapshot", "Store a snapshot on this host", "600"),
        on_groups("upgrade", "Switch to the application's newest state machine version", "10"),
        on_groups("verify", "Compare the states of all members", "60"),
    ]
}

fn backup() -> Command {
    on_groups("backup", "Write a backup of one group or of all groups", "10")
        .arg(path("to", "FILE", "The file for one group; - is standard output"))
        .arg(path("to-folder", "NEW", "A new folder; each group is saved as group-ID.backup"))
        .group(ArgGroup::new("target").args(["to", "to-folder"]).required(true))
        .arg(flag("local", "Back up this member's applied state, without a quorum"))
        .arg(
            flag("last-snapshot", "Back up only the last snapshot of a stopped host")
                .conflicts_with("local"),
        )
}

fn restore() -> Command {
    let needed = |arg: Arg| arg.required_unless_present("check").conflicts_with("check");
    let member = option("member", "HOST=ADDRESS", "A host of the new cluster; repeat for each");
    Command::new("restore")
        .about("Restore the first host of a new cluster from backups; the other hosts start empty")
        .arg(needed(folder("The new data folder of the lowest-numbered host").required(false)))
        .arg(path("from", "PATH", "A backup, a folder of backups, or - for stdin").required(true))
        .arg(needed(option("id", "HOST", "The id of this host").value_parser(id)))
        .arg(needed(member.value_parser(assignment).action(ArgAction::Append)))
        .arg(groups())
        .arg(flag("check", "Only verify the backups"))
}

fn recover() -> Command {
    let reports = Arg::new("REPORT").help("The `recover inspect` reports of all survivors");
    family("recover", "Recover groups that have permanently lost their quorum").subcommands([
        on_host("inspect", "Print the report of a stopped survivor, for the other survivors")
            .arg(groups().help("Groups that the folder must have; the report covers all groups")),
        on_host("continue", "Continue from the newest log; run on every stopped survivor")
            .arg(reports.value_parser(place(paths::other)).num_args(0..))
            .arg(groups()),
    ])
}

fn log() -> Command {
    family("log", "List and check the log; repair a member that stops in it").subcommands([
        on_groups("list", "List each group's term and indexes", "10"),
        on_host("check", "Verify the log and the snapshots of a stopped host"),
        on_groups("show", "Show the command whose failure stopped this member", "10")
            .arg(flag("raw", "Write only the command's raw bytes")),
        on_groups("skip", "Permanently skip a failing command on all members", "60")
            .arg(required("INDEX", "The index of the command").value_parser(id)),
        on_host("accept", "Let a stopped host's next replay judge commands differently")
            .arg(groups()),
    ])
}

fn certs() -> Command {
    let folder = || folder("The authority's folder").value_parser(place(paths::other));
    let step = |name, about| Command::new(name).about(about).arg(folder());
    let days = |name, default, help| {
        let range = value_parser!(u16).range(1..=36_500);
        option(name, "DAYS", help).value_parser(range).default_value(default)
    };
    let host_days = || days("days", "365", "How long a host's certificate is valid");
    let authority_days = |name| days(name, "3650", "How long the CA certificate is valid");
    let hosts = |help| Arg::new("HOSTS").value_name("HOST=NAME,...").help(help).num_args(1..);
    let new_hosts = || hosts("A host's id, with its DNS names and IP addresses");
    let authority = family("authority", "Renew the authority of a live cluster, in three steps")
        .subcommands([
            step("begin", "Step 1: trust both the old and a new authority")
                .arg(authority_days("days")),
            step("switch", "Step 2: sign all certificates with the new authority").arg(host_days()),
            step("finish", "Step 3: trust only the new authority"),
        ]);
    family("certs", "Create and renew a certificate authority and host certificates").subcommands([
        step("init", "Create an authority, and certificates for these hosts").args([
            new_hosts(),
            host_days(),
            authority_days("authority-days"),
        ]),
        step("add", "Create certificates for more hosts")
            .args([new_hosts().required(true), host_days()]),
        step("renew", "Renew certificates, with the same keys")
            .args([hosts("A host's id, alone or with new names [default: all]"), host_days()]),
        step("show", "Show the certificates and when they expire"),
        authority,
    ])
}

fn family(name: &'static str, about: &'static str) -> Command {
    Command::new(name).about(about).subcommand_required(true).arg_required_else_help(true)
}

fn on_host(name: &'static str, about: &'static str) -> Command {
    Command::new(name).about(about).arg(folder("The data folder of the host"))
}

fn on_groups(name: &'static str, about: &'static str, timeout: &'static str) -> Command {
    let waits = option("timeout", "SECONDS", "How long to wait for each response");
    on_host(name, about).arg(groups()).arg(waits.value_parser(seconds).default_value(timeout))
}

fn groups() -> Arg {
    let group = option("group", "ID,...", "Group ids [default: all applicable groups]").short('g');
    group.value_parser(id).value_delimiter(',').action(ArgAction::Append)
}

fn required(name: &'static str, help: &'static str) -> Arg {
    Arg::new(name).help(help).required(true)
}

fn folder(help: &'static str) -> Arg {
    required("FOLDER", help).value_parser(place(paths::folder)).value_hint(ValueHint::DirPath)
}

fn host(name: &'static str, help: &'static str) -> Arg {
    required(name, help).value_parser(id)
}

fn flag(name: &'static str, help: &'static str) -> Arg {
    Arg::new(name).long(name).help(help).action(ArgAction::SetTrue)
}

fn option(name: &'static str, value: &'static str, help: &'static str) -> Arg {
    Arg::new(name).long(name).value_name(value).help(help)
}

fn path(name: &'static str, value: &'static str, help: &'static str) -> Arg {
    option(name, value, help).value_parser(place(paths::other))
}

/// Returns a parser for a path argument. The parser resolves the path with the function `meaning`.
/// Hosts resolve paths in the same way, so the CLI and a host agree on the location.
fn place(meaning: fn(&Path) -> Result<PathBuf, Error>) -> ValueParser {
    PathBufValueParser::new().try_map(move |path| meaning(&path).map_err(|it| it.reason)).into()
}

pub(crate) fn id(text: &str) -> Result<u64, &'static str> {
    text.parse().ok().filter(|id| *id > 0).ok_or("expected a positive integer")
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    let seconds = text.parse().ok().filter(|seconds| (0.001..=1e7).contains(seconds));
    seconds
        .map(Duration::from_secs_f64)
        .ok_or("expected a number of seconds from 0.001 to 10000000")
}

fn short_address(text: &str) -> Result<String, String> {
    control::check_address_length(text).map(|()| text.to_owned())
}

fn assignment(text: &str) -> Result<(u64, String), &'static str> {
    let (host, address) = text.split_once('=').ok_or("expected a value like 1=db1:7100")?;
    Ok((id(host)?, address.to_owned()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn command_line_definition_passes_claps_checks() {
        super::command().debug_assert();
    }
}

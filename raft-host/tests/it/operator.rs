//! Test helpers for operator actions on a cluster, and for inspecting it.

use std::fmt::Debug;
use std::fs;
use std::path::Path;
use std::thread;
use std::time::Duration;

use raftcore_host::{FirstStart, Group, Host, MemberStatus, Options};

use crate::support::{Cluster, List, wait_for};

/// The timeout of a call that must not succeed: two election timeouts.
pub(crate) const IN_VAIN: Duration = Duration::from_millis(600);

impl Cluster {
    /// Starts a cluster whose group has applied the command "a". The hosts bootstrap the group at
    /// once, without first waiting to hear from an existing group.
    pub(crate) fn founded(members: &[u64]) -> Self {
        Self::founded_with(members, |_| {})
    }

    pub(crate) fn founded_with(members: &[u64], change: fn(&mut Options)) -> Self {
        let mut cluster = Self::new(members);
        cluster.change = change;
        cluster.found();
        cluster
    }

    /// Starts the founders, and waits until each has applied the command "a".
    pub(crate) fn found(&mut self) {
        for host in self.members.clone() {
            self.start_with(host, &self.founder_options(host));
        }
        self.write(self.members[0], "a");
        self.members.iter().for_each(|&host| assert_eq!(self.list(host), "a"));
    }

    pub(crate) fn founder_options(&self, host: u64) -> Options {
        let mut options = self.options(host);
        options.first_start = FirstStart::Found;
        options
    }

    /// Starts a host that is not one of the initial members.
    pub(crate) fn start_new(&mut self, host: u64) {
        self.add_address(host);
        self.start(host);
    }

    pub(crate) fn restart(&mut self, host: u64) {
        self.stop(host);
        self.start(host);
    }

    /// Stops a host and deletes its data folder.
    pub(crate) fn wipe(&mut self, host: u64) {
        self.stop(host);
        fs::remove_dir_all(self.path(host)).unwrap();
    }

    /// Adds `host` to the group through a call on the host `at`, and waits until `host` is a voter.
    pub(crate) fn add(&self, at: u64, host: u64) {
        self.group(at).add_member(host, &self.addresses[&host]).unwrap();
        self.group(at).wait_until_voter(host).unwrap();
    }

    /// Removes `host` from the group through a call on the host `at`.
    pub(crate) fn remove(&self, at: u64, host: u64) {
        remove(self.group(at), host);
    }

    /// Replaces the member on host `old` with host `new`, through a call on the host `at`. Retries,
    /// because on a busy machine the removal may be refused at first.
    pub(crate) fn replace(&self, at: u64, old: u64, new: u64) {
        let call = || self.group(at).replace_member(old, new, &self.addresses[&new]);
        wait_for("the replacement", || match call() {
            Err(error) if error.reason.contains("no majority") => false,
            answer => answer.map(|()| true).unwrap(),
        });
    }

    /// Applies a command exactly once, even if elections or snapshots happen meanwhile.
    pub(crate) fn write(&self, at: u64, command: &str) {
        write(self.group(at), [command]);
    }

    /// Writes to the group until each of `hosts` has compacted away all entries that its log holds
    /// now. A new or stopped member then needs a snapshot to catch up.
    pub(crate) fn outrun(&self, group: &Group, hosts: &[u64]) {
        write(group, ["x"]);
        let missed = group.status().last;
        // Wait for two snapshots, because a snapshot compacts the log only up to the previous
        // snapshot.
        let has_dropped = |&host: &u64| {
            self.snapshots_made(host, group.id()).iter().filter(|&&at| at > missed).count() >= 2
        };
        wait_for("snapshots", || {
            write(group, ["x"; 10]);
            hosts.iter().all(has_dropped)
        });
    }

    /// Returns the log index of each snapshot that `host` has made in `group`.
    pub(crate) fn snapshots_made(&self, host: u64, group: u64) -> Vec<u64> {
        let about = format!("host {host}: group {group}: snapshot at entry ");
        let index = |line: &String| line.split_once(&about)?.1.split_once(": made")?.0.parse().ok();
        self.told().iter().filter_map(index).collect()
    }

    /// Returns the commands that the host `at` has applied, using a linearizable read.
    pub(crate) fn list(&self, at: u64) -> String {
        String::from_utf8(self.group(at).read("").unwrap()).unwrap()
    }

    /// Returns the voters' host ids, according to the status on the host `at`.
    pub(crate) fn voters(&self, at: u64) -> Vec<u64> {
        let members = self.group(at).status().members;
        let mut voters: Vec<_> =
            members.iter().filter(|it| it.is_voter).map(|it| it.host).collect();
        voters.sort_unstable();
        voters
    }

    pub(crate) fn wait_for_voters(&self, at: u64, voters: &[u64]) {
        wait_for(&format!("the voters {voters:?}"), || self.voters(at) == voters);
    }

    /// Returns the member entry for `host` in the status on the host `at`. If there are several,
    /// returns the newest.
    pub(crate) fn member(&self, at: u64, host: u64) -> Option<MemberStatus> {
        self.group(at).status().members.into_iter().rfind(|member| member.host == host)
    }

    /// Waits until the group has stopped on `host`, and returns the reason.
    pub(crate) fn wait_for_stop(&self, host: u64) -> String {
        wait_for_stop(self.group(host))
    }

    /// Starts a host that the other hosts refuse, and returns the reason. The refusal may arrive
    /// before the host has opened its group.
    pub(crate) fn start_refused(&self, host: u64) -> String {
        let opened = Host::open(self.path(host), &self.options(host)).unwrap();
        let group = opened.group(1, Box::new(List::default()));
        group.map_or_else(|error| error.reason, |group| wait_for_stop(&group))
    }

    /// Waits until `host` has emitted an event that contains `text`.
    pub(crate) fn wait_until_told(&self, host: u64, text: &str) {
        let prefix = format!("host {host}: ");
        let is_it = |line: &String| {
            let (_time, event) = line.split_once(' ').unwrap();
            event.starts_with(&prefix) && event.contains(text)
        };
        wait_for(&format!("{prefix}{text}"), || self.told().iter().any(is_it));
    }

    /// Checks that a host acknowledges no command and answers no read.
    pub(crate) fn assert_serves_nothing(&self, host: u64) {
        let group = self.group(host).with_timeout(IN_VAIN);
        let (command, read) = (group.propose_async("wrong"), group.read_async(""));
        let answers = [command.wait(), read.wait()];
        assert!(answers.iter().all(Result::is_err), "{answers:?}");
    }
}

fn wait_for_stop(group: &Group) -> String {
    let mut reason = None;
    wait_for("the host to stop", || {
        reason = group.status().stopped;
        reason.is_some()
    });
    reason.unwrap()
}

/// Runs the cases of a test in parallel, because they spend most of their time waiting.
pub(crate) fn for_each_case<T: Send + Debug>(cases: impl IntoIterator<Item = T>, test: fn(T)) {
    thread::scope(|scope| {
        for case in cases {
            let builder = thread::Builder::new().name(format!("case {case:?}"));
            builder.spawn_scoped(scope, move || test(case)).unwrap();
        }
    });
}

/// Removes a host. On a busy machine the leader may mistake live voters for dead and refuse, so
/// this retries.
pub(crate) fn remove(group: &Group, host: u64) {
    wait_for("the removal", || match group.remove_member(host) {
        Err(error) if error.reason.contains("no majority") => false,
        answer => answer.map(|()| true).unwrap(),
    });
}

/// Applies commands in order, each exactly once.
pub(crate) fn write(group: &Group, commands: impl IntoIterator<Item = impl AsRef<[u8]>>) {
    let session = group.session().unwrap();
    commands.into_iter().for_each(|command| drop(session.propose(command).1.unwrap()));
}

/// Copies a host's folder.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

//! Tests that the `members` commands do what was typed, and nothing after they have ended.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::support::{GATE, Site, Text, wait_for};

/// Long enough for a host to notice that the tool has ended, and to take a step that it should not.
const A_WHILE: Duration = Duration::from_secs(2);

impl Site {
    /// The hosts of group 1 as host 1 sees them, each with whether it votes.
    fn roles(&self) -> Vec<(u64, bool)> {
        self.group(1, 1).status().members.iter().map(|it| (it.host, it.is_voter)).collect()
    }

    /// Starts a host that dials host 1, so that it is found at any address.
    fn start_dialing(&mut self, folder: &str, host: u64) {
        let mut options = self.options(host);
        options.members.insert(1, self.address(1).to_owned());
        self.start_with(folder, &options);
    }
}

#[test]
fn a_replacement_takes_no_step_after_the_tool_has_ended() {
    let mut site = Site::started(1);
    site.join(2);
    site.groups = 0;
    site.start(3);
    let mut command = site.command(&format!("members replace 1 2 3 {} --yes", site.address(3)));
    let mut tool = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(tool.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap() == "Group 1: host 3 was added."));
    tool.kill().and_then(|()| tool.wait()).unwrap();
    sleep(A_WHILE);

    let _group = site.hosts[&3].0.group(1, Box::<Text>::default()).unwrap();
    wait_for("host 3 to vote", || site.roles().contains(&(3, true)).then_some(()));
    sleep(A_WHILE);
    assert_eq!(site.roles(), [(1, true), (2, true), (3, true)]);
}

#[test]
fn a_change_that_waits_for_a_leader_ends_with_the_tool() {
    let mut site = Site::started(1);
    site.join(2);
    site.stop(2);
    wait_for("no leader", || site.group(1, 1).status().leader.is_none().then_some(()));
    let mut tool = site.command("members add 1 3 127.0.0.1:1").spawn().unwrap();
    sleep(A_WHILE);
    tool.kill().and_then(|()| tool.wait()).unwrap();
    sleep(A_WHILE);

    site.start_dialing("2", 2);
    site.write(1, 1, "later");
    assert_eq!(site.roles(), [(1, true), (2, true)]);
}

#[test]
fn adding_fails_while_another_machine_is_the_member() {
    let mut site = Site::started(1);
    [2, 3].into_iter().for_each(|host| site.join(host));
    let old = site.hosts.remove(&3).unwrap();
    site.start_dialing("new", 3);
    let address = site.address(3).to_owned();
    let add = format!("members add 1 3 {address} --wait");
    for line in [&add, &format!("members replace 1 3 3 {address}")] {
        let ran = site.until_it(line, |ran| ran.code == 0 || ran.errors.contains("not the member"));
        ran.says("stop the machine that is the member");
        assert_eq!(ran.code, 4);
    }

    drop(old);
    site.until(&add);
    site.write(3, 1, "on the new machine");
}

#[test]
fn a_host_can_be_added_on_itself_by_its_name() {
    let site = Site::started(1);
    let name = site.address(1).replace("127.0.0.1", "localhost");
    site.expect(0, &format!("members add 1 1 {name} --wait"));
}

#[test]
fn a_host_does_not_report_that_it_runs_at_another_address() {
    let site = Site::started(1);
    let other = site.address(1).replace("127.0.0.1", "127.0.0.2");
    for address in [&other, "localhost:9"] {
        site.expect(4, &format!("members add 1 1 {address} --wait")).says("host 1 runs at");
    }
    site.expect(2, "members replace 1 1 1 localhost:9").says("on another member");
}

#[test]
fn adding_waits_while_the_host_refuses() {
    let mut site = Site::started(1);
    site.join(2);
    site.until("members remove 1 2 --yes");
    site.until_it("alive 2", |ran| ran.code == 1);
    let mut command = site.command(&format!("members add 1 2 {} --wait", site.address(2)));
    let mut tool = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(tool.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("must be restarted")));
    site.group(2, 1).close().unwrap();
    let _group = site.hosts[&2].0.group(1, Box::<Text>::default()).unwrap();
    assert!(tool.wait().unwrap().success());
}

#[test]
fn adding_ends_with_an_unknown_outcome_if_the_host_keeps_refusing() {
    let mut site = Site::started(1);
    site.join(2);
    site.until("leader transfer 1 1");
    let mut options = site.options(3);
    options.cluster = Some("other".to_owned());
    site.start_with("3", &options);
    site.start(4);
    site.join(5);
    site.until("members remove 1 5 --yes");
    site.until_it("alive 5", |ran| ran.code == 1);
    for (host, machine, cause) in
        [(3, 3, "another cluster"), (6, 4, "belongs to host 4"), (5, 5, "must be restarted")]
    {
        let add = format!("members add 2 {host} {} --wait --timeout 3", site.address(machine));
        let ran = site.until_it(&add, |ran| ran.errors.contains(cause));
        ran.says(&format!("Host {host} was added to group 1."));
        assert!(ran.code == 4 && !ran.errors.contains("not accepted"));
        // A replacement still fails as soon as the host refuses, long before its timeout.
        let began = Instant::now();
        let address = site.address(machine);
        let replace = format!("members replace 2 {host} {host} {address} --timeout 100");
        site.expect(4, &replace).says(cause);
        assert!(began.elapsed() < Duration::from_secs(100));
    }
}

#[test]
fn the_wait_for_an_added_learner_ends_although_it_lags() {
    let mut site = Site::started(1);
    site.start(2);
    let _closed = GATE.lock();
    site.write(1, 1, "wait at the gate");
    let add = format!("members add 1 2 {} --learner --wait --timeout 20", site.address(2));
    site.expect(0, &add).says("Host 2 is a learner in group 1.");
}

#[test]
fn a_learner_is_replaced_by_a_learner() {
    let mut site = Site::started(1);
    [2, 3].into_iter().for_each(|host| site.start(host));
    let add = format!("members add 1 2 {} --learner --wait", site.address(2));
    site.until(&add).says("Host 2 is a learner in group 1.");
    site.until(&format!("members replace 1 2 3 {} --yes", site.address(3)));
    site.write(3, 1, "on the learner");
    assert!(site.group(3, 1).status().members.iter().any(|it| it.host == 3 && it.never_votes));
    site.until(&format!("members add 1 3 {} --wait", site.address(3))).says("is a voter");
}

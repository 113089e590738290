//! Tests of the `raftcore` tool's repair commands: after a failing state machine command, a lost
//! quorum or a damaged log.

use std::fs;

use crate::support::Site;

/// Returns a test cluster whose only group has stopped because applying its second command failed.
fn failed_site() -> Site {
    let site = Site::started(1);
    site.write(1, 1, "a");
    drop(site.group(1, 1).propose_async(&b"fail \x1b[2J\xff"[..]));
    site.until_it("status 1 --json", |ran| ran.each("failed_command") == [2]);
    site
}

fn show_and_skip(site: &Site) {
    for line in ["status 1", "status 1 --json", "log show 1", "log show 1 --json"] {
        assert!(!site.until(line).bytes.contains(&0x1b));
    }
    site.until("log show 1").says(r"fail \x1b[2J\xff");
    site.until("log show 1").says("states may differ");
    assert_eq!(site.until("log show 1 --raw").bytes, b"fail \x1b[2J\xff");
    site.expect(1, "log skip 1 1 --yes").says("has not stopped at command 1");
    let asked = site.expect(5, "log skip 1 2");
    asked.says("Command 2 will be lost");
    asked.says("undoes an acknowledged write: go back to that version");
    site.until("log skip 1 2 --yes");
    site.until("log skip 1 2 --yes");
}

fn assert_goes_on(mut site: Site) {
    site.start(1);
    site.write(1, 1, "b");
    assert_eq!(site.read(1, 1), "ab");
    site.until("status 1").says("Group 1 skips command 2.");
}

/// Returns a test cluster whose only group has stopped with this error of the state machine.
fn site_that_raised(error: &str) -> Site {
    let site = Site::started(1);
    drop(site.group(1, 1).propose_async(format!("raise {error}")));
    site.until_it("status 1 --json", |ran| ran.each("failed_command") == [1]);
    site
}

#[test]
fn the_error_of_a_program_is_shown_as_it_is_and_does_not_change_the_advice() {
    let error = "KeyError('add_member: call add_learner or recover_lost_quorum, as in the guide')";
    let mut site = site_that_raised(error);
    for (code, line) in [(0, "status 1"), (1, "alive 1"), (1, "snapshot 1"), (0, "log show 1")] {
        let ran = site.expect(code, line);
        ran.says(error);
        assert!(!ran.text().contains("Adding this host"));
    }
    site.stop(1);
    site.expect(0, "log show 1").says("states may differ");
}

#[test]
fn a_lack_of_descriptors_gets_one_advice_whether_the_host_runs_or_not() {
    let mut site = site_that_raised("Too many open files");
    let running = site.expect(0, "log show 1").text();
    site.stop(1);
    for text in [running, site.expect(0, "log show 1").text()] {
        assert_eq!(text.matches("raise the limit of open files").count(), 1);
        assert!(!text.contains("states may differ"));
    }
}

#[test]
fn after_a_decode_failure_the_tool_advises_running_a_program_that_can_decode_the_command() {
    let mut site = Site::started(1);
    drop(site.group(1, 1).propose_async("unknown"));
    site.until_it("status 1 --json", |ran| ran.each("failed_command") == [1]);
    let assert_advice = |site: &Site| {
        for (code, line) in [(0, "log show 1"), (5, "log skip 1 1")] {
            site.expect(code, line).says("start a program that knows it");
        }
        let status = site.until("status 1");
        status.says("start a program that knows it");
        assert!(!String::from_utf8_lossy(&status.bytes).contains("skip"));
    };
    assert_advice(&site);
    site.stop(1);
    assert_advice(&site);
}

#[test]
fn a_failing_command_is_shown_and_skipped_on_a_running_host() {
    let mut site = failed_site();
    site.until_it("alive 1", |ran| ran.code == 1).says("on purpose");
    show_and_skip(&site);
    site.stop(1);
    assert_goes_on(site);
}

#[test]
fn the_tool_shows_and_skips_a_failing_command_on_a_stopped_host() {
    let mut site = failed_site();
    site.stop(1);
    show_and_skip(&site);
    assert_goes_on(site);
}

#[test]
fn a_changed_replay_is_accepted_on_a_stopped_host_for_the_chosen_groups() {
    let mut site = Site::started(2);
    for group in [1, 2] {
        site.write(1, group, "a");
        site.write(1, group, "only in version 1");
    }
    site.expect(3, "log accept 1 --yes");
    site.stop(1);
    site.version = 2;
    let start_and_wait_for_stops = |site: &mut Site, stops: usize| {
        site.start(1);
        site.until_it("status 1 --json", |ran| ran.text().matches("log accept").count() >= stops);
    };
    start_and_wait_for_stops(&mut site, 2);
    site.until("status 1").says("of the commands 1 to 2, this program rejects 1 more");
    site.stop(1);

    let before = site.files("1");
    site.expect(5, "log accept 1").says("may drop commands that clients saw acknowledged");
    site.expect(1, "log accept 1 --group 3 --yes").says("lacks group 3");
    assert_eq!(site.files("1"), before);
    site.expect(0, "log accept 1 --group 2 --yes").says("raftcore verify");
    start_and_wait_for_stops(&mut site, 1);
    assert_eq!(site.read(1, 2), "a");
    site.expect(1, "alive 1 --group 1").says("log accept");
}

#[test]
fn recovery_lets_the_last_voter_continue_alone_once_the_user_confirms() {
    let mut site = Site::started(1);
    site.join(2);
    site.write(1, 1, "a");
    site.expect(3, "recover inspect 1").says("stop it");
    [1, 2].into_iter().for_each(|host| site.stop(host));
    let report = site.expect(0, "recover inspect 2");
    fs::write(site.folder.join("report"), &report.bytes).unwrap();
    fs::write(site.folder.join("cut"), &report.bytes[..50]).unwrap();
    site.expect(0, "recover continue 1 report").says("The quorum of group 1 is intact");
    site.expect(1, "recover continue 1 report cut --yes").says("cut: this report is cut short");
    fs::write(site.folder.join("own"), site.expect(0, "recover inspect 1").bytes).unwrap();

    let before = site.files("1");
    let asked = site.expect(5, "recover continue 1 --json");
    asked.says("The survivors are: host 1. Every other voter counts as lost.");
    asked.says("even if it was acknowledged");
    assert_eq!(asked.each("action"), ["continue"]);
    assert!(site.files("1") == before);
    site.expect(0, "recover continue 1 --yes").says("only member of group 1");
    site.expect(0, "recover continue 1 own").says("was already complete");
    site.start(1);
    site.write(1, 1, "b");
    assert_eq!(site.read(1, 1), "ab");
}

#[test]
fn recovery_keeps_a_copy_of_a_folder_with_a_damaged_snapshot_and_prints_how_to_rejoin() {
    let mut site = Site::started(1);
    site.join(2);
    site.write(2, 1, "a");
    site.until("snapshot 2");
    let add = |site: &Site| format!("members add 1 2 {} --group 1 --wait", site.address(2));
    let printed = format!("raftcore {}", add(&site));
    [1, 2].into_iter().for_each(|host| site.stop(host));
    for name in site.files("2").keys().filter(|name| name.ends_with(".snapshot")) {
        fs::write(site.folder.join("2").join(name), "cut").unwrap();
    }
    // Save host 1's recovery report as PowerShell would (UTF-16), and host 2's report as Notepad
    // would.
    let from_windows = |text: &str| format!("\u{feff}{}\r\n", text.replace('\n', "\r\n"));
    let one = from_windows(&site.expect(0, "recover inspect 1").text());
    let one: Vec<u8> = one.encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(site.folder.join("one"), one).unwrap();
    let two = site.expect(0, "recover inspect 2");
    two.says("snapshot lost");
    fs::write(site.folder.join("two"), from_windows(&two.text())).unwrap();
    fs::write(site.folder.join("json"), site.expect(0, "recover inspect 1 --json").bytes).unwrap();
    site.expect(1, "recover continue 2 json two --yes").says("such as JSON");

    let left = site.expect(0, "recover continue 2 one two --yes");
    left.says("raftcore recover continue FOLDER one two");
    left.says("rm -r 2/set-aside-1");
    assert_eq!(site.expect(0, "recover inspect 2/set-aside-1").bytes, two.bytes);
    site.expect(0, "recover continue 1 one two --yes").says(&printed);
    [1, 2].into_iter().for_each(|host| site.start(host));
    // Build the `members add` command again, because host 2 gets a new port at each start.
    site.until(&add(&site));
    assert_eq!(site.read(2, 1), "a");
}

#[test]
fn a_report_of_another_cluster_is_refused_with_the_advice_to_choose_groups() {
    let [mut site, mut other] = [Site::started(1), Site::started(1)];
    other.join(2);
    other.write(2, 1, "a");
    other.stop(2);
    site.stop(1);
    fs::write(site.folder.join("other"), other.expect(0, "recover inspect 2").bytes).unwrap();
    site.expect(1, "recover continue 1 other --yes").says("choose other groups with --group");
}

#[test]
fn a_group_whose_majority_runs_is_recovered_only_if_it_is_named() {
    let mut site = Site::started(1);
    (2..=3).for_each(|host| site.join(host));
    site.stop(1);
    let before = site.files("1");
    let refused = site.expect(1, "recover continue 1 --yes");
    refused.says("a majority of the voters of group 1 is running");
    refused.says("Include --group 1 only if");
    assert!(site.files("1") == before);
    site.expect(0, "recover continue 1 --group 1 --yes").says("only member of group 1");
}

#[test]
fn a_running_minority_and_running_learners_only_cause_a_warning_in_a_recovery() {
    let mut site = Site::started(1);
    site.join(2);
    site.start(3);
    site.until(&format!("members add 1 3 {} --learner --wait", site.address(3)));
    site.stop(1);
    site.expect(0, "recover continue 1 --yes").says("host 2 accepts connections");
}

#[test]
fn status_shows_an_interrupted_recovery() {
    let mut site = Site::started(1);
    (2..=4).for_each(|host| site.join(host));
    site.stop(2);
    site.write(1, 1, "a");
    [1, 3, 4].into_iter().for_each(|host| site.stop(host));
    fs::write(site.folder.join("one"), site.expect(0, "recover inspect 1").bytes).unwrap();
    site.expect(0, "recover continue 2 one --yes");
    // The copy was made in the middle of the recovery.
    site.expect(0, "status 2/set-aside-1").says("recovery was interrupted");
    assert!(site.expect(0, "status 2 --json").json()["stopped"].is_null());
}

#[test]
fn inspecting_a_stopped_host_changes_nothing_and_finds_damage() {
    let mut site = Site::started(1);
    site.write(1, 1, "a");
    assert_eq!(site.until("snapshot 1 --json").each("index"), [1]);
    assert_eq!(site.until("log list 1 --json").each("group"), [1]);
    site.expect(3, "log check 1").says("stop it");
    site.stop(1);
    // Starting the host would delete this unfinished snapshot file. The inspection commands must
    // leave the file in place.
    fs::write(site.folder.join("1/0000009999.snapshot"), "unfinished").unwrap();
    let before = site.files("1");
    site.expect(0, "status 1").says("Host 1 is not running");
    assert_eq!(site.expect(0, "log check 1 --json").each("group"), [1]);
    site.expect(0, "recover inspect 1");
    site.expect(3, "members list 1").says("is not running");
    assert!(site.files("1") == before);

    for (name, mut bytes) in before.into_iter().filter(|(name, _)| name.ends_with(".snapshot")) {
        *bytes.last_mut().unwrap() ^= 1;
        fs::write(site.folder.join("1").join(name), bytes).unwrap();
    }
    let damaged = site.expect(1, "log check 1");
    damaged.says("damaged");
    damaged.says("\"Repair a damaged folder\"");
}

#[test]
fn taking_a_backup_makes_the_host_recreate_a_damaged_snapshot() {
    let mut site = Site::started(1);
    site.write(1, 1, "a");
    site.until("snapshot 1");
    for (name, mut bytes) in site.files("1").into_iter().filter(|it| it.0.ends_with(".snapshot")) {
        *bytes.last_mut().unwrap() ^= 1;
        fs::write(site.folder.join("1").join(name), bytes).unwrap();
    }
    site.until("backup 1 --to backup");
    site.until("status 1").says("the snapshot cannot be read, and is made again");
    site.stop(1);
    site.expect(0, "log check 1");
}

#[test]
fn the_status_of_a_group_without_a_quorum_advises_a_recovery() {
    let mut site = Site::started(1);
    site.join(2);
    site.stop(2);
    let status =
        site.until_it("status 1", |ran| ran.text().contains("Group 1: there is no quorum"));
    status.says("start host 2");
    status.says("raftcore recover inspect");
    status.says("survivors among hosts 1, 2");
    status.says("raftcore recover continue FOLDER REPORTS --group 1");
}

#[test]
fn a_recovery_says_that_it_makes_a_learner_a_voter() {
    let mut site = Site::started(1);
    site.join(2);
    site.start(3);
    site.until(&format!("members add 1 3 {} --learner --wait", site.address(3)));
    site.write(3, 1, "a");
    [3, 2, 1].into_iter().for_each(|host| site.stop(host));
    assert!(!site.expect(5, "recover continue 2").errors.contains("learner"));
    site.expect(5, "recover continue 3").says("was a learner, and becomes a voter");
    site.expect(0, "recover continue 3 --yes").says("was a learner, and becomes a voter");
}

#[test]
fn a_recovery_with_the_report_of_another_cluster_offers_to_choose_groups() {
    let [mut site, mut other] = [Site::started(1), Site::started(1)];
    site.stop(1);
    other.stop(1);
    fs::write(site.folder.join("report"), other.expect(0, "recover inspect 1").bytes).unwrap();
    let refused = site.expect(1, "recover continue 1 report --yes");
    refused.says("different histories of group 1");
    refused.says("Or choose other groups with --group");
}

//! Tests of the commands for a running cluster.

use serde_json::json;

use crate::support::{Ran, Site, silent_port};

/// Returns the ids of the member hosts of the first group in the tool's JSON output.
fn hosts(ran: &Ran) -> Vec<u64> {
    let members = ran.each("members").first().and_then(|it| it.as_array().cloned());
    members.iter().flatten().filter_map(|member| member["host"].as_u64()).collect()
}

#[test]
fn a_cluster_grows_moves_its_leader_and_shrinks() {
    let mut site = Site::started(2);
    site.until_it("wait-safe-to-stop 1", |ran| ran.code == 1).says("group 1: not accepted");
    [2, 3].into_iter().for_each(|host| site.join(host));
    site.until("wait-safe-to-stop 1").says("can be stopped");
    site.until("leader transfer 1 2").says("Host 2 leads groups 1, 2.");
    site.until("leader hand-over 2 --group 1").says("Another host leads group 1.");
    site.until_it("leader show 3 --json", |ran| {
        ran.each("address").iter().all(|it| it.is_string())
    });

    site.start(4);
    let replace = format!("members replace 1 3 4 {}", site.address(4));
    site.expect(5, &replace).says("Host 3 leaves groups 1, 2.");
    site.until(&format!("{replace} --yes"));
    site.until_it("members list 1 --json", |ran| hosts(ran) == [1, 2, 4]);
    site.expect(5, "members remove 1 4").says("--yes");
    site.until_it("members remove 1 4 --yes", |ran| {
        ran.code == 0 || ran.errors.contains("not a member")
    });
    site.until_it("members list 2 --json", |ran| hosts(ran) == [1, 2]);
}

#[test]
fn members_add_needs_confirmation_to_add_an_existing_host_to_further_groups() {
    let site = Site::started(2);
    let (_port, address) = silent_port();
    let add = &format!("members add 1 2 {address} --learner");
    site.until(&format!("{add} --group 1"));
    site.until_it("members list 1", |ran| ran.text().contains("learner"));
    site.expect(5, add).says("adds it to group 2");
    site.expect(2, "members add 1 3 nowhere").says("\"nowhere\"");
}

#[test]
fn call_on_many_groups_is_split_into_several_requests() {
    let site = Site::started(300);
    assert_eq!(site.until("upgrade 1 --yes --json").each("version"), [1; 300]);
    assert_eq!(site.until("status 1 --json -g 7,300").each("group"), [7, 300]);
    site.expect(1, "status 1 -g 301").says("has not opened group 301");
    let failed = site.until_it("wait-safe-to-stop 1 --json", |ran| ran.code == 1);
    failed.says("44 groups were not tried");
    assert_eq!(failed.json()["failed"].as_array().unwrap().len(), 256);
}

#[test]
fn verify_names_the_hosts_whose_state_differs() {
    let mut site = Site::started(1);
    site.join(2);
    site.until("verify 1").says("the same state");
    site.write(1, 1, "host");
    let found = site.until_it("verify 1 --json", |ran| ran.each("differing") == [json!([1, 2])]);
    assert_eq!((found.code, &found.json()["error"]["code"]), (1, &json!(1)));
    found.says("no majority agrees: replace nothing yet");
}

#[test]
fn upgrade_needs_confirmation_and_raises_the_state_machine_version() {
    let mut site = Site::new(1);
    site.version = 2;
    site.start(1);
    site.until("ready 1 --wait");
    site.expect(5, "upgrade 1").says("No member can go back");
    assert_eq!(site.group(1, 1).status().machine_version, 1);
    // The command may exit with an unknown outcome, although it has raised the version. So check
    // its output only if it succeeds.
    let first = site.run("upgrade 1 --yes");
    if first.code == 0 {
        first.says("raised from 1 to 2");
    }
    assert_eq!(site.until("upgrade 1 --yes --json").each("version"), [2]);
    site.until_it("upgrade 1 --yes", |ran| ran.text().contains("stays at 2: this host's program"));
}

#[test]
fn a_host_that_waits_to_be_added_is_alive_and_not_ready() {
    let mut site = Site::new(1);
    site.start(2);
    site.until("alive 2");
    site.until_it("members list 2", |ran| ran.text().starts_with("Group 1 has no members here"));
    site.until_it("ready 2 --wait --timeout 0.2", |ran| ran.errors.contains("group 1: no member"));
    site.stop(2);
    site.expect(3, "alive 2").says("is not running");
}

#[test]
fn a_host_started_on_outdated_data_is_not_reported_as_alive() {
    let mut site = Site::started(1);
    site.join(2);
    let mut options = site.options(2);
    options.members.insert(1, site.address(1).to_owned());
    site.stop(2);
    let copy = site.files("2");
    site.start_with("2", &options);
    site.write(2, 1, "later");
    site.stop(2);
    std::fs::create_dir(site.folder.join("copy")).unwrap();
    for (name, bytes) in copy {
        std::fs::write(site.folder.join("copy").join(name), bytes).unwrap();
    }
    site.groups = 0;
    site.start_with("copy", &options);
    site.until_it("alive copy", |ran| ran.code == 1).says("older copy");
    site.expect(1, "ready copy").says("older copy");
    site.until("status copy").says("The host has stopped");
    site.stop(2);
    let status = site.expect(0, "status copy");
    status.says("Adding this host needs a leader");
    status.says("Only if too many folders are permanently lost");
}

#[test]
fn a_transfer_to_a_learner_names_the_command_that_makes_it_a_voter() {
    let mut site = Site::started(1);
    site.start(2);
    site.until(&format!("members add 1 2 {} --learner --wait", site.address(2)));
    let refused = site.until_it("leader transfer 1 2", |ran| ran.errors.contains("is a learner"));
    refused.says("run `raftcore members add`");
}

#[test]
fn removing_a_non_member_fails_without_the_data_loss_warning() {
    let site = Site::started(1);
    for line in ["members remove 1 9", "members replace 1 9 8 127.0.0.1:1"] {
        for yes in ["", "--yes"] {
            let line = format!("{line} {yes}");
            let ran = site.until_it(&line, |ran| ran.errors.contains("host 9 is not a member"));
            assert_eq!(ran.code, 1);
            assert!(!ran.errors.contains("is lost") && !ran.errors.contains("add_member"));
        }
    }
}

#[test]
fn status_shows_the_preferred_leaders_of_a_host_that_has_some() {
    let mut site = Site::started(1);
    assert!(!site.expect(0, "status 1").text().contains("preferred_leaders"));
    assert_eq!(site.expect(0, "status 1 --json").json()["preferred_leaders"], json!([]));
    site.stop(1);
    let mut options = site.options(1);
    options.preferred_leaders = vec![9, 1, 9];
    site.start_with("1", &options);
    site.until("status 1").says("The option `preferred_leaders` lists hosts 1, 9.");
    assert_eq!(site.expect(0, "status 1 --json").json()["preferred_leaders"], json!([1, 9]));
}

#[test]
fn status_shows_the_connection_error_of_a_member_until_it_is_removed() {
    let mut site = Site::started(1);
    let mut options = site.options(2);
    options.cluster = Some("other".to_owned());
    site.start_with("2", &options);
    site.until(&format!("members add 1 2 {}", site.address(2)));
    site.until_it("status 1", |ran| ran.text().contains("another cluster"));
    let errors = |ran: &Ran| ran.json()["connection_errors"].clone();
    site.until_it("status 1 --json", |ran| errors(ran)[0]["host"] == 2);
    site.until_it("members remove 1 2 --yes", |ran| {
        ran.code == 0 || ran.errors.contains("not a member")
    });
    site.until_it("status 1 --json", |ran| errors(ran) == json!([]));
}

#[test]
fn members_add_says_why_an_empty_host_refuses_and_its_advice_helps() {
    let mut site = Site::started(2);
    let mut options = site.options(2);
    options.cluster = None;
    site.start_with("2", &options);
    let add = format!("members add 1 2 {} --wait --yes --timeout 2", site.address(2));
    let refused = site.until_it(&add, |ran| ran.errors.contains("cannot join"));
    refused.says("the options of host 2 do not point to that cluster. List a running member");
    refused.says("the address in `raftcore members add`");

    site.stop(2);
    options.members.insert(1, site.address(1).to_owned());
    site.start_with("2", &options);
    site.until(&format!("members add 1 2 {} --wait --yes", site.address(2)));
}

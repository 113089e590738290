//! Tests of `wait-safe-to-stop --leave-if-unlisted`. tests/host/operations tests the hooks.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use crate::support::{Site, wait_for};

fn three_hosts(groups: u64) -> Site {
    let mut site = Site::started(groups);
    site.join(2);
    site.join(3);
    site.until("ready 3 --wait");
    site
}

fn list_of(site: &Site, hosts: &[u64]) -> String {
    hosts.iter().map(|host| format!("{host}={}\n", site.address(*host))).collect()
}

fn write_list(site: &Site, text: &str) {
    fs::write(site.folder.join("new"), text).unwrap();
    fs::rename(site.folder.join("new"), site.folder.join("list")).unwrap();
}

fn members(site: &Site, group: u64) -> Vec<u64> {
    site.group(1, group).status().members.iter().map(|member| member.host).collect()
}

#[test]
fn an_unlisted_host_leaves_its_groups_and_is_then_safe_to_stop() {
    let site = three_hosts(3);
    write_list(&site, &list_of(&site, &[1, 2]));
    site.until("wait-safe-to-stop 3 --leave-if-unlisted list --group 2").says("has left group 2.");
    wait_for("group 2", || (members(&site, 2) == [1, 2]).then_some(()));
    assert_eq!(members(&site, 1), [1, 2, 3]);

    let ran = site.until("wait-safe-to-stop 3 --leave-if-unlisted list --json");
    assert_eq!(ran.each("group"), [1, 2, 3]);
    wait_for("all groups", || (1..=3).all(|it| members(&site, it) == [1, 2]).then_some(()));
    site.expect(0, "wait-safe-to-stop 3 --leave-if-unlisted list").says("can be stopped");
    site.expect(0, "wait-safe-to-stop 3").says("can be stopped");
}

#[test]
fn in_any_other_case_it_says_why_and_checks_the_quorum() {
    let mut site = three_hosts(1);
    let command = "wait-safe-to-stop 3 --leave-if-unlisted list --timeout 2";
    let two = list_of(&site, &[1, 2]);
    site.until(command).says("does not leave: ");
    for (list, cause) in [
        (list_of(&site, &[1, 3]), "host 3 is listed"),
        ("# none".to_owned(), "the list is empty"),
        (format!("{two}4"), "line 3"),
        (format!("{two}4=absent:7"), "host 4 is not a member"),
        ("1=other1:7, 2=other2:7".to_owned(), "host 1 is listed at other1:7"),
    ] {
        write_list(&site, &list);
        site.until_it(command, |ran| ran.code == 0 && ran.errors.contains(cause));
    }
    write_list(&site, &two);
    site.stop(2);
    // The removal is refused after two election timeouts, and the check needs host 2 too.
    let command = command.replace("--timeout 2", "--timeout 6");
    let refused = site.until_it(&command, |ran| ran.errors.contains("no majority of live voters"));
    assert_eq!(refused.code, 1);
    assert_eq!(members(&site, 1), [1, 2, 3]);
}

#[test]
fn a_refused_removal_is_repeated() {
    let mut site = three_hosts(1);
    write_list(&site, &list_of(&site, &[1, 2]));
    let mut options = site.options(2);
    options.listen = Some(site.address(2).to_owned());
    site.stop(2);
    let mut command = site.command("wait-safe-to-stop 3 --leave-if-unlisted list --timeout 200");
    let hook = command.stdout(Stdio::piped()).spawn().unwrap();
    // The first refusal comes after a second and two election timeouts.
    std::thread::sleep(Duration::from_secs(4));
    site.start_with("2", &options);
    let output = String::from_utf8(hook.wait_with_output().unwrap().stdout).unwrap();
    assert!(output.contains("has left group 1"), "{output}");
}

#[test]
fn while_it_waits_for_a_listed_host_it_hands_over_and_follows_the_list() {
    let mut site = three_hosts(1);
    site.start(4);
    site.until("leader transfer 1 3");
    let start = |site: &Site, host: u64| {
        let line = format!("wait-safe-to-stop {host} --leave-if-unlisted list --timeout 200");
        site.command(&line).stdout(Stdio::null()).spawn().unwrap()
    };
    write_list(&site, &list_of(&site, &[1, 4]));
    let mut hooks = [start(&site, 2), start(&site, 3)];
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(members(&site, 1), [1, 2, 3]);
    // Only beside a listed leader would `members keep` add host 4.
    wait_for("host 1 to lead", || (site.group(1, 1).status().leader == Some(1)).then_some(()));
    write_list(&site, &list_of(&site, &[1, 2, 4]));
    assert!(hooks[0].wait().unwrap().success());
    site.until(&format!("members add 1 4 {}", site.address(4)));
    assert!(hooks[1].wait().unwrap().success());
    wait_for("the removal", || (members(&site, 1) == [1, 2, 4]).then_some(()));
}

#[test]
fn a_list_that_differs_at_each_reading_removes_nobody() {
    let site = three_hosts(1);
    let (name, port) = site.address(1).split_once(':').unwrap();
    // Each spelling of the port gives another list, and each of them lacks host 3.
    let write = |zeros: usize| write_list(&site, &format!("1={name}:{}{port}", "0".repeat(zeros)));
    write(0);
    let mut command = site.command("wait-safe-to-stop 3 --leave-if-unlisted list --timeout 6");
    let mut hook = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    for zeros in (1..100).cycle().take_while(|_| hook.try_wait().unwrap().is_none()) {
        write(zeros);
        std::thread::sleep(Duration::from_millis(50));
    }
    let errors = String::from_utf8(hook.wait_with_output().unwrap().stderr).unwrap();
    assert!(errors.contains("the list is changing"), "{errors}");
    assert_eq!(members(&site, 1), [1, 2, 3]);
}

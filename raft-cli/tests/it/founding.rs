//! Tests of the command `found`.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::Duration;

use raftcore_host::{FirstStart, Options};

use crate::support::{Site, silent_port};

/// The options of founders that count as being on a network, because they advertise no address.
fn founders<const N: usize>(site: &Site) -> [Options; N] {
    let ports: [_; N] = std::array::from_fn(|_| silent_port());
    std::array::from_fn(|place| {
        let mut options = site.options(place as u64 + 1);
        options.members = (1..).zip(ports.iter().map(|(_, address)| address.clone())).collect();
        (options.first_start, options.address) = (FirstStart::Auto, Some(String::new()));
        options
    })
}

#[test]
fn the_command_that_the_status_advises_founds_all_groups() {
    let mut site = Site::new(2);
    let [one, two] = founders(&site);
    site.start_with("1", &one);
    site.until_it("found 1 --timeout 3", |ran| ran.errors.contains("Waiting for host 2."))
        .says("group 1 was not founded in time");
    site.start_with("2", &two);
    site.until_it("ready 1", |ran| ran.errors.contains("groups 1, 2: not founded"));
    site.expect(0, "alive 1");
    assert!(site.expect(0, "status 1 --json").json().get("unfounded_groups").is_none());

    let status = site.expect(0, "status 2").text();
    let advice = status.split('`').find_map(|it| it.strip_prefix("raftcore ")).unwrap();
    site.expect(0, advice).says("Founded groups 1, 2.");
    site.until("ready 1 --wait");
    site.write(1, 2, "a");
    assert!(!site.expect(0, "status 1").text().contains("raftcore found"));
    site.stop(2);
    site.expect(0, "found 1").says("No group waits");
    site.expect(3, "found 2").says("not running");
}

#[test]
fn the_order_lapses_when_the_tool_is_killed() {
    let mut site = Site::new(1);
    let [one, two] = founders(&site);
    site.start_with("1", &one);
    let mut tool = site.command("found 1 --timeout 600").stderr(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(tool.stderr.take().unwrap()).lines().next().unwrap().unwrap();
    assert_eq!(line, "Waiting for host 2.");
    tool.kill().unwrap();
    tool.wait().unwrap();
    site.until_it("status 1", |ran| ran.text().contains("Group 1: not founded"));
    site.start_with("2", &two);
    let call = site.group(2, 1).with_timeout(Duration::from_secs(4)).propose("a");
    assert!(call.unwrap_err().reason.starts_with("not founded"));
}

#[test]
fn the_command_is_refused_beside_the_old_cluster_and_on_a_host_that_is_no_founder() {
    let mut site = Site::new(1);
    let [one] = founders(&site);
    site.start_with("1", &one);
    site.expect(0, "found 1");
    site.start(2);
    site.expect(1, "found 2").says("this host is no founder of group 1");
    site.until(&format!("members add 1 2 {} --wait", site.address(2)));
    site.stop(1);
    site.stop(2);

    let mut two = site.options(2);
    two.members.insert(1, one.members[&1].clone());
    site.start_with("2", &two);
    site.start_with("emptied", &one);
    site.until_it("status emptied", |ran| ran.text().contains("had another folder"));
    site.expect(1, "found emptied").says("add it again with `raftcore members add`");
}

//! Tests of `members keep` beside real hosts. tests/host/operations/scaling.py tests a deployment.

use std::fs::{self, File};
use std::process::Child;

use serde_json::{Value, json};

use crate::support::{Site, silent_port, wait_for};

/// The command beside host 1. It reads the file `list`, and writes to `out` and `errors`.
struct Keeper(Child);

impl Keeper {
    fn start(site: &Site, options: &str) -> Self {
        let [out, errors] = ["out", "errors"].map(|it| File::create(site.folder.join(it)).unwrap());
        let mut command = site.command(&format!("members keep 1 list {options}"));
        Self(command.stdout(out).stderr(errors).spawn().unwrap())
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Lists the running hosts, after the lines in `more`.
fn write_list(site: &Site, more: &str) {
    let hosts: Vec<_> = site.hosts.keys().map(|it| format!("{it}={}", site.address(*it))).collect();
    fs::write(site.folder.join("list"), format!("{more}\n{}", hosts.join("\n"))).unwrap();
}

fn wait_for_text(site: &Site, file: &str, part: &str) -> String {
    wait_for(part, || {
        fs::read_to_string(site.folder.join(file)).ok().filter(|it| it.contains(part))
    })
}

#[test]
fn it_starts_before_its_host_and_its_list_and_outlives_a_restart() {
    let mut site = Site::new(2);
    let _keeper = Keeper::start(&site, "--group 2,7 --gone-after 0.5 --json");
    wait_for_text(&site, "errors", "waiting for the host");
    site.start(1);
    wait_for_text(&site, "errors", "group 7: not open");
    write_list(&site, "# the hosts\n2=nowhere");
    wait_for_text(&site, "errors", "list: line 2: \"2=nowhere\"");

    let (_port, address) = silent_port();
    write_list(&site, &format!("2={address}"));
    wait_for_text(&site, "errors", "host 2 has not joined");
    site.stop(1);
    site.start(1);
    write_list(&site, "");
    let out = wait_for_text(&site, "out", "gone");
    let lines: Vec<Value> = out.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    let added = json!({ "host": 2, "address": address, "cause": "new", "groups": [2] });
    assert_eq!(
        lines,
        [added, json!({ "host": 2, "address": null, "cause": "gone", "groups": [2] })]
    );
    assert_eq!(site.group(1, 1).status().members.len(), 1);

    drop(site.group(1, 2).propose("fail"));
    let errors = wait_for_text(&site, "errors", "group 2: stopped on this host");
    assert_eq!(errors.matches("nowhere").count(), 1, "{errors}");
    assert!(!errors.contains('\u{1b}'));
}

#[test]
fn a_learner_with_a_lost_disk_stays_a_learner_and_is_ready() {
    let mut site = Site::started(1);
    site.write(1, 1, "tea");
    site.start(2);
    site.until(&format!("members add 1 2 {} --learner --wait", site.address(2)));
    site.stop(2);
    fs::remove_dir_all(site.folder.join("2")).unwrap();
    let mut options = site.options(2);
    options.members.insert(1, site.address(1).to_owned());
    site.start_with("2", &options);
    write_list(&site, "");
    let _keeper = Keeper::start(&site, "");
    wait_for_text(&site, "out", "has lost its disk, and was added again to group 1.");
    site.until("ready 2 --wait");
    assert_eq!(site.read(2, 1), "tea");
    assert!(site.group(2, 1).status().members[1].never_votes);
}

#[test]
fn absent_and_refused_hosts_hold_up_no_other_in_many_groups() {
    let site = Site::started(300);
    let [(_a, taken), (_b, absent), (_c, other)] = [(); 3].map(|()| silent_port());
    site.until(&format!("members add 1 9 {taken}"));
    write_list(&site, &format!("2={taken}, 3={absent}, 4={other}"));
    let _keeper = Keeper::start(&site, "--gone-after 9999");
    let hosts = |group| site.group(1, group).status().members.into_iter().map(|it| it.host);
    wait_for("hosts 3 and 4", || (1..=300).all(|it| hosts(it).count() == 4).then_some(()));
    assert!(hosts(300).all(|host| host != 2));
    wait_for_text(&site, "errors", "and 251 more: adding host 2");
}

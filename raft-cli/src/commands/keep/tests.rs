//! Tests of the list's syntax, and of the decisions on made-up statuses in made-up time.

use raftcore_host::control::Call;
use serde_json::{Value, json};

use super::*;
use crate::running::tests::group_status;

const THREE: &str = "1=h1:7, 2=h2:7, 3=h3:7";
const TWO: &str = "1=h1:7, 2=h2:7";

/// A keeper beside host 1, which leads a group of three healthy voters.
struct Scene {
    keeper: Keeper,
    group: Value,
    now: Instant,
    printed: Vec<String>,
}

fn member(host: u64, number: u64) -> Value {
    json!({
        "host": host, "member": number, "address": format!("h{host}:7"), "is_voter": true,
        "lag": 0, "health": "healthy",
    })
}

fn add(host: u64, address: &str) -> Call {
    Call::AddMember(host, address.to_owned())
}

impl Scene {
    fn new() -> Self {
        let members: Value = (1..=3).map(|host| member(host, host)).collect();
        let group = json!({
            "group": 1, "host": 1, "member": 1, "leader": 1, "term": 2, "last": 9, "applied": 9,
            "members": members,
        });
        let keeper = Keeper { gone_after: Duration::from_secs(60), ..Keeper::default() };
        Self { keeper, group, now: Instant::now(), printed: Vec::new() }
    }

    fn member(&mut self, host: usize) -> &mut Value {
        &mut self.group["members"][host - 1]
    }

    fn set_health(&mut self, host: usize, health: &str) {
        self.member(host)["health"] = health.into();
        self.member(host)["is_lost"] = (health == "lost").into();
    }

    /// Looks once a second, and returns the calls. They succeed, but leave the status as it is.
    /// Those for hosts 8 and 9 fail after ten seconds.
    fn run(&mut self, list: &str, looks: u32) -> Vec<Call> {
        let list = list::parse(list).unwrap();
        let mut calls = Vec::new();
        for _ in 0..looks {
            let groups = [group_status(&self.group)];
            for (group, change) in self.keeper.next_changes(&groups, Some(&list), self.now) {
                let failure = matches!(change.host, 8 | 9).then(|| Failure::failed("too late"));
                self.now += Duration::from_secs(if failure.is_some() { 10 } else { 0 });
                if self.keeper.record(group, &change, failure, self.now) {
                    self.printed.push(format!("{:?}", change.cause));
                }
                calls.push(change.call);
            }
            self.printed.extend(self.keeper.warnings.take_new());
            self.now += PAUSE;
        }
        calls
    }

    #[track_caller]
    fn assert_printed(&self, parts: &[&str]) {
        let fits = self.printed.iter().zip(parts).all(|(line, part)| line.contains(part));
        assert!(fits && self.printed.len() == parts.len(), "{:#?}", self.printed);
    }
}

#[test]
fn a_listed_member_stays_however_long_it_is_down() {
    let mut scene = Scene::new();
    scene.set_health(3, "down");
    assert_eq!(scene.run("1=H1.:7, 2=h2:07, 3=h3:7", 200), []);
    scene.assert_printed(&[]);
}

#[test]
fn a_member_is_gone_only_if_it_was_down_at_every_look_of_one_term() {
    let interruptions: [fn(&mut Scene); 4] = [
        |scene| scene.set_health(3, "not_running"),
        |scene| scene.set_health(3, "lost"),
        |scene| scene.group["term"] = 3.into(),
        |scene| scene.group["leader"] = Value::Null,
    ];
    for interrupt in interruptions {
        let mut scene = Scene::new();
        scene.set_health(3, "down");
        assert_eq!(scene.run(TWO, 60), []);
        interrupt(&mut scene);
        assert_eq!(scene.run(TWO, 1), []);
        scene.set_health(3, "down");
        scene.group["leader"] = 1.into();
        assert_eq!(scene.run(TWO, 59), []);
        assert_eq!(scene.run(TWO, 2), [Call::RemoveMember(3)]);
    }
}

#[test]
fn an_unlisted_member_in_contact_prevents_all_removals() {
    let mut scene = Scene::new();
    scene.set_health(3, "down");
    assert_eq!(scene.run("1=h1:7", 200), []);
    scene.assert_printed(&["host 2 is in contact but not listed", "host 3 is down"]);
    let advice = &scene.printed[0];
    assert!(
        advice.contains("FOLDER --leave-if-unlisted FILE") && advice.contains("members remove")
    );
    assert!(!advice.contains("stop it"));
}

#[test]
fn nulls_unknown_fields_and_unknown_health_are_accepted_and_are_not_down() {
    for health in [Value::Null, "sleepy".into()] {
        let mut scene = Scene::new();
        scene.group["colour"] = "blue".into();
        for field in ["colour", "lag"] {
            scene.member(3)[field] = Value::Null;
        }
        scene.member(3)["health"] = health;
        assert_eq!(scene.run(TWO, 100), []);
        assert_eq!(scene.run(&format!("{THREE}, 4=h4:7"), 1), [add(4, "h4:7")]);
    }
}

#[test]
fn a_host_may_leave_only_if_all_listed_hosts_have_their_addresses_and_roles() {
    let learner = json!({ "is_voter": false, "never_votes": true, "lag": null });
    for (list, third, cause) in [
        ("2=h2:7, 3=H3:7", json!({ "health": null, "lag": null }), None),
        ("2=h2:7, 3=h3:7", learner.clone(), None),
        ("3=h3:7", learner, Some("no listed host is a voter")),
        ("2=h2:7, 4=h4:7", json!({}), Some("host 4 is not a member")),
        ("2=h2:7, 3=other:7", json!({}), Some("host 3 is listed at other:7")),
        ("2=h2:7, 3=h3:7", json!({ "address": "" }), Some("host 3 is listed at h3:7")),
        ("2=h2:7, 3=h3:7", json!({ "is_lost": true }), Some("host 3 has lost its disk")),
        ("2=h2:7, 3=h3:7", json!({ "is_voter": false }), Some("host 3 does not vote yet")),
        ("2=h2:7", json!({ "host": 2, "address": "h2:7", "is_voter": false }), Some("not vote")),
    ] {
        let mut scene = Scene::new();
        scene.member(3).as_object_mut().unwrap().extend(third.as_object().unwrap().clone());
        let group = &group_status(&scene.group);
        match (leave::check_listed_hosts(group, &list::parse(list).unwrap()), cause) {
            (Ok(()), None) => {}
            (Err(error), Some(cause)) if error.contains(cause) => {}
            other => panic!("{list}: {other:?}"),
        }
    }
}

#[test]
fn a_list_without_this_host_at_its_address_changes_nothing() {
    for list in ["", "2=h2:7, 4=h4:7", "1=other1:7, 2=other2:7, 4=other4:7", "1=h1:8, 2=h2:7"] {
        let mut scene = Scene::new();
        scene.set_health(2, "lost");
        scene.set_health(3, "down");
        assert_eq!(scene.run(list, 200), []);
        scene.assert_printed(&["the list lacks this host as 1=h1:7"]);
    }
}

#[test]
fn only_a_leader_that_has_applied_its_log_acts() {
    for (field, wrong, right) in [("leader", 2, 1), ("applied", 8, 9)] {
        let mut scene = Scene::new();
        scene.set_health(3, "lost");
        scene.group[field] = wrong.into();
        assert_eq!(scene.run(THREE, 5), []);
        scene.group[field] = right.into();
        assert_eq!(scene.run(THREE, 2), [add(3, "h3:7")]);
    }
}

#[test]
fn a_lost_member_that_cannot_join_is_added_rarely_and_a_new_loss_at_once() {
    let mut scene = Scene::new();
    scene.set_health(3, "lost");
    assert_eq!(scene.run(THREE, 150).len(), 3);
    scene.member(3)["member"] = 4.into();
    assert_eq!(scene.run(THREE, 1), [add(3, "h3:7")]);
    scene.assert_printed(&["Lost", "has not joined", "Lost"]);
}

#[test]
fn a_host_with_two_entries_is_not_added_and_is_gone_only_with_both() {
    let mut scene = Scene::new();
    scene.group["members"].as_array_mut().unwrap().push(member(3, 4));
    scene.set_health(3, "lost");
    assert_eq!(scene.run(THREE, 5), []);
    scene.set_health(3, "down");
    assert_eq!(scene.run(TWO, 100), []);
    scene.set_health(4, "down");
    assert_eq!(scene.run(TWO, 60), []);
    assert_eq!(scene.run(TWO, 1), [Call::RemoveMember(3)]);
}

#[test]
fn only_a_joining_member_gets_the_listed_address_and_keeps_its_role() {
    for (is_voter, never_votes, lag, expected) in [
        (true, false, Some(0), None),
        (false, true, Some(0), None),
        (false, false, Some(5), Some(add(3, "new:7"))),
        (false, true, None, Some(Call::AddLearner(3, "new:7".into()))),
    ] {
        let mut scene = Scene::new();
        scene.member(3)["is_voter"] = is_voter.into();
        scene.member(3)["never_votes"] = never_votes.into();
        scene.member(3)["lag"] = lag.into();
        assert_eq!(scene.run("1=h1:7, 2=h2:7, 3=new:7", 30), expected.as_slice());
        scene.assert_printed(&[if expected.is_some() { "Moved" } else { "is listed at new:7" }]);
    }
}

#[test]
fn a_joining_host_that_insists_on_its_address_is_added_once_and_reported_once() {
    let mut scene = Scene::new();
    scene.member(3)["is_voter"] = false.into();
    scene.set_health(3, "not_running");
    assert_eq!(scene.run("1=h1:7, 2=h2:7, 3=alias:7", 300), [add(3, "alias:7")]);
    scene.assert_printed(&["Moved", "has not joined, and its health is `not_running`"]);
}

#[test]
fn an_edit_of_the_list_repeats_no_warning() {
    let mut scene = Scene::new();
    scene.run(TWO, 3);
    let groups = [group_status(&scene.group)];
    scene.keeper.next_changes(&groups, None, scene.now);
    scene.keeper.warnings.take_new();
    scene.run(TWO, 3);
    scene.assert_printed(&["host 3 is in contact"]);
}

#[test]
fn failing_calls_are_reported_once_and_hold_up_no_other() {
    let mut scene = Scene::new();
    let list = format!("{THREE}, 8=h8:7, 9=h9:7");
    assert_eq!(scene.run(&list, 10).len(), 9);
    scene.assert_printed(&["adding host 8: too late", "adding host 9: too late"]);
    assert_eq!(scene.run(&format!("{list}, 10=h10:7"), 1), [add(10, "h10:7")]);
}

#[test]
fn a_list_counts_once_two_looks_have_found_it_the_same() {
    let path = std::env::temp_dir().join(format!("raftcore-list-{}", std::process::id()));
    let mut keeper = Keeper::default();
    let sizes = [THREE, THREE, TWO, THREE, THREE, "wrong", "wrong"].map(|text| {
        std::fs::write(&path, text).unwrap();
        keeper.read_list(&path).map(|list| list.len())
    });
    assert_eq!(sizes, [None, Some(3), None, None, Some(3), None, None]);
    std::fs::write(&path, "#".repeat(70_000)).unwrap();
    assert!(list::read(&path).unwrap_err().contains("at most"));
    std::fs::remove_file(&path).unwrap();
    assert!(list::read(&std::env::temp_dir()).unwrap_err().contains("regular file"));
}

#[test]
fn a_list_may_have_lines_commas_comments_and_a_byte_order_mark() {
    for text in [
        "\u{feff}1=h1:7\r\n2=h2:7\r\n",
        "# hosts, 3=h3:7\n\n 2 = h2:7, # the second\n\t1=h1:7",
        "# hosts\r1=h1:7\r2=h2:7",
    ] {
        assert_eq!(list::parse(text), Ok([(1, "h1:7".into()), (2, "h2:7".into())].into()));
    }
}

#[test]
fn the_error_for_an_invalid_list_names_its_line() {
    let many: Vec<_> = (2..300).map(|host| format!("{host}=h{host}:7")).collect();
    for (line, cause) in [
        ("h2:7", "write each host like"),
        ("2=h2:7 3=h3:7", "write each host like"),
        ("0=h2:7", "above zero"),
        ("9223372036854775808=h2:7", "below 2^63"),
        ("2=h2", "no port"),
        ("2=0.0.0.0:7", "all interfaces"),
        ("1=h2:7", "listed twice"),
        ("2=H1:7", "same address"),
        ("2\0=\0", "UTF-8"),
        (&many.join(","), "at most"),
    ] {
        let error = list::parse(&format!("1=h1:7\r\n\r\n{line}")).unwrap_err();
        assert!(error.starts_with("line 3") && error.contains(cause), "{error}");
    }
}

#[test]
fn any_short_text_is_refused_with_its_line_or_gives_valid_hosts() {
    let parts = ["1=", "2", "=", "h:7", ":", "[::1]", ",", "\n", "\r", "#", " ", "é"];
    let mut accepted = 0;
    for choice in 0..parts.len().pow(5) {
        let part = |place| parts[choice / parts.len().pow(place) % parts.len()];
        match list::parse(&(0..5).map(part).collect::<String>()) {
            Err(error) => assert!(error.starts_with("line "), "{error}"),
            Ok(list) => {
                let lines: Vec<_> = list.iter().map(|(host, at)| format!("{host}={at}")).collect();
                accepted += list.len();
                assert_eq!(list::parse(&lines.join("\n")), Ok(list));
            }
        }
    }
    assert!(accepted > 100);
}

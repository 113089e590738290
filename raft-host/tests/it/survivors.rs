//! Tests of recovery from a lost quorum when the surviving hosts are on different machines. The
//! survivors exchange reports that describe their data folders.

use raftcore_host::{
    ErrorKind, RecoveryAction, inspect_survivor, plan_recovery, recover_lost_quorum,
    recover_survivor,
};

use crate::support::{Cluster, wait_for};

impl Cluster {
    fn report(&self, host: u64) -> String {
        inspect_survivor(&self.path(host)).unwrap()
    }

    fn close_all(&mut self) {
        // Stop all hosts at once, so that no new leader is elected.
        self.hosts.clear();
        let is_free = |host: &u64| inspect_survivor(&self.path(*host)).is_ok();
        wait_for("free folders", || self.members.iter().all(is_free));
    }

    fn actions(&self, host: u64, reports: &[&str]) -> Vec<RecoveryAction> {
        plan_recovery(&self.path(host), reports).unwrap().iter().map(|step| step.action).collect()
    }

    /// Checks that recovering `host` with these data folder reports fails with an error that
    /// contains `cause`, and leaves the data folder unchanged.
    fn assert_refuses(&self, host: u64, reports: &[&str], cause: &str) {
        let before = self.report(host);
        let error = recover_survivor(&self.path(host), reports).unwrap_err();
        assert!(error.kind == ErrorKind::Misuse && error.reason.contains(cause), "{error}");
        assert!(
            error.to_string().len() < 256,
            "the error is so long that the C API would truncate it: {error}"
        );
        assert_eq!(plan_recovery(&self.path(host), reports), Err(error));
        assert_eq!(self.report(host), before);
    }
}

#[test]
fn survivors_recovered_separately_all_choose_the_newest_log_and_join_its_host() {
    let mut cluster = Cluster::founded(&[1, 2, 3, 4, 5]);
    cluster.close(4);
    cluster.write(2, "b");
    let term = cluster.group(2).status().term;
    cluster.close_all();
    // Only hosts 2 and 4 survive, and host 4 is missing the last command.
    let (two, four) = (cluster.report(2), cluster.report(4));
    let mailed = format!("\u{feff}{}", two.replace('\n', "\r\n  "));
    let steps = plan_recovery(&cluster.path(4), &[&mailed]).unwrap();
    let [step] = &steps[..] else { panic!("{steps:?}") };
    assert_eq!((step.action, step.newest_host), (RecoveryAction::Leave, Some(2)));
    assert!(step.own_last < step.last && (step.surviving_voters, step.voters) == (2, 5));
    assert_eq!(cluster.report(4), four, "a dry run should not change the data folder");

    assert_eq!(recover_survivor(&cluster.path(4), &[&four, &mailed, &two]), Ok(Vec::new()));
    let recovered = recover_survivor(&cluster.path(2), &[&(four.clone() + &two)]).unwrap();
    let recovered: Vec<_> =
        recovered.into_iter().map(|it| (it.group, it.folder, it.last)).collect();
    assert_eq!(recovered, [(1, cluster.path(2), step.last)]);
    let after = cluster.report(2);
    for reports in [&[&*two, &four][..], &[&four]] {
        assert_eq!(recover_survivor(&cluster.path(2), reports).unwrap()[0].last, step.last);
    }
    assert_eq!(
        cluster.report(2),
        after,
        "repeating the recovery should not change the data folder"
    );
    cluster.assert_refuses(2, &[&two], "was recovered with other reports");
    cluster.assert_refuses(1, &[&after], "one was recovered already");

    [2, 4].into_iter().for_each(|host| cluster.start(host));
    cluster.wipe(1);
    cluster.start(1);
    cluster.write(2, "c");
    [4, 1].into_iter().for_each(|host| cluster.add(2, host));
    assert_eq!((cluster.list(4), cluster.list(1)), ("a b c".to_owned(), "a b c".to_owned()));
    assert!((term + 1_000_000..1 << 53).contains(&cluster.group(4).status().term));
}

#[test]
fn recovery_of_four_voters_picks_one_host_if_two_survive_and_is_a_no_op_if_three_do() {
    let mut cluster = Cluster::founded(&[1, 2, 3, 4]);
    cluster.close_all();
    let reports = [1, 2, 3, 4].map(|host| cluster.report(host));
    let of = |host: u64| reports[host as usize - 1].as_str();
    for (a, b) in [(1, 2), (2, 3), (1, 4)] {
        let both = [cluster.actions(a, &[of(b)]), cluster.actions(b, &[of(b), of(a)])].concat();
        let (continues, leaves) = (RecoveryAction::Continue, RecoveryAction::Leave);
        assert!(both == [continues, leaves] || both == [leaves, continues], "{both:?}");
    }
    assert_eq!(cluster.actions(1, &[of(2), of(3)]), [RecoveryAction::Keep]);
    assert_eq!(recover_survivor(&cluster.path(1), &[of(2), of(3)]), Ok(Vec::new()));
    assert_eq!(cluster.report(1), of(1));
}

#[test]
fn truncated_modified_outdated_or_foreign_reports_are_rejected() {
    let (mut cluster, mut other) = (Cluster::founded(&[1, 2]), Cluster::founded(&[2]));
    let in_use = inspect_survivor(&cluster.path(1)).unwrap_err();
    assert!(in_use.kind == ErrorKind::CannotContinue && in_use.reason.contains("stop its host"));
    let parent = inspect_survivor(cluster.path(1).parent().unwrap()).unwrap_err();
    assert!(parent.reason.contains("no host has used this folder"), "{parent}");
    cluster.close_all();
    other.close_all();
    let outdated = [cluster.report(1), cluster.report(2)];
    [1, 2].into_iter().for_each(|host| cluster.start(host));
    cluster.write(1, "b");
    cluster.close_all();
    let two = cluster.report(2);
    for (reports, cause) in [
        (&[&*two, ""][..], "report 2 is empty"),
        (&[&two[..two.len() / 2]], "report 1 is cut short"),
        (&[&two.replace("member 2", "member 3")], "does not match its checksum"),
        (&[&two.replace("survivor 1", "survivor 3")], "has format 3"),
        (&[&other.report(2)], "different histories of group 1"),
        (&[&outdated[0], &two], "this folder has changed since"),
        (&[&outdated[1]], "that host has run since"),
        (&[&two, &outdated[1]], "two reports of host 2"),
    ] {
        cluster.assert_refuses(1, reports, cause);
    }
    assert!(inspect_survivor(&cluster.path(9)).is_err() && !cluster.path(9).exists());
}

#[test]
fn recovering_a_lost_quorum_raises_the_term_by_over_a_million() {
    let mut cluster = Cluster::founded(&[1, 2]);
    let term = cluster.group(1).status().term;
    cluster.close_all();
    recover_lost_quorum(&[&cluster.path(1)]).unwrap();
    cluster.start(1);
    assert!(cluster.group(1).watch_leadership(0).unwrap() > term + 1_000_000);
}

//! Tests of `ready` and `alive` on hosts whose groups have failed to open, or were moved away.

use std::io::{self, Read, Write};

use raftcore_host::{ApplyError, At, StateMachine};

use crate::support::{Site, Text};

/// A state machine whose database cannot be read.
pub(crate) struct Unreadable;

impl StateMachine for Unreadable {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Err(io::Error::other("the volume is missing"))
    }
}

#[test]
fn a_failed_opening_fails_readiness_until_the_group_opens_or_is_deleted() {
    let site = Site::started(3);
    let host = &site.hosts[&1].0;
    for group in [2, 3] {
        site.group(1, group).close().unwrap();
        host.group(group, Box::new(Unreadable)).unwrap_err();
    }
    for (code, line) in [(1, "ready 1"), (0, "status 1")] {
        let ran = site.expect(code, line);
        ran.says("failed to open groups 2, 3: ");
        ran.says("the volume is missing");
    }
    assert!(site.expect(0, "status 1 --json").json().get("failed_openings").is_none());
    site.expect(0, "alive 1");
    site.until("ready 1 --wait --group 1");

    let opened = host.group(2, Box::new(Text::default())).unwrap();
    site.expect(1, "ready 1").says("failed to open group 3: ");
    site.group(1, 3).delete().unwrap();
    site.until("ready 1 --wait");
    opened.close().unwrap();
    site.until("ready 1 --wait");
}

#[test]
fn a_host_is_ready_without_the_groups_that_its_program_has_closed_or_not_opened() {
    let mut site = Site::started(3);
    site.stop(1);
    site.groups = 2;
    site.start(1);
    site.group(1, 2).close().unwrap();
    site.expect(0, "status 1").says("Stored, but not open: groups 2, 3.");
    site.until("ready 1 --wait");
}

#[test]
fn a_group_that_was_moved_away_fails_no_probe_of_a_host_that_serves_another() {
    let mut site = Site::started(2);
    site.join(2);
    site.start(3);
    site.until(&format!("members replace 1 2 3 {} --group 2 --yes", site.address(3)));
    site.until_it("status 2", |ran| ran.text().contains("was removed"));
    site.expect(0, "alive 2");
    site.until("ready 2 --wait");

    site.until("members remove 1 2 --group 1 --yes");
    site.until_it("alive 2", |ran| ran.code == 1).says("stopped: groups 1, 2");
    site.expect(1, "ready 2");
}

#[test]
fn a_moved_group_that_is_opened_again_is_not_ready_until_the_host_is_added() {
    let mut site = Site::started(2);
    site.join(2);
    site.until("members remove 1 2 --group 2 --yes");
    site.until_it("status 2", |ran| ran.text().contains("was removed"));
    site.group(2, 2).close().unwrap();
    site.hosts[&2].0.group(2, Box::new(Text::default())).unwrap();
    site.expect(0, "alive 2");
    site.until("ready 2 --wait --group 1");
    site.expect(1, "ready 2");
    site.until(&format!("members add 1 2 {} --group 2", site.address(2)));
    site.until("ready 2 --wait");
}

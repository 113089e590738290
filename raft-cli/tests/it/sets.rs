//! Tests that `backup --to-folder` and `restore` handle all groups of a host together.

use std::fs;
use std::time::UNIX_EPOCH;

use raftcore_host::{Host, check_backup};

use crate::backups::NEW;
use crate::support::Site;

/// Returns a test cluster with one host and three groups. Each group has applied one command and is
/// backed up in the folder `all`.
pub(crate) fn backed_up() -> Site {
    let site = Site::started(3);
    (1..=3).for_each(|group| site.write(1, group, &format!("in {group}")));
    site.until("backup 1 --to-folder all");
    site
}

#[test]
fn backup_of_all_groups_fails_and_names_the_unopened_closed_and_stopped_groups() {
    let mut site = Site::started(5);
    site.stop(1);
    site.groups = 4;
    site.start(1);
    site.until("ready 1 --wait");
    site.group(1, 4).close().unwrap();
    site.group(1, 3).delete().unwrap();
    let _ = site.group(1, 2).propose("fail");
    site.until_it("alive 1", |ran| ran.code == 1);
    let refused = site.expect(1, "backup 1 --to-folder all");
    refused.says("has not opened groups 4, 5, and an error has stopped group 2.");
    assert!(!site.folder.join("all").exists());
    assert_eq!(site.until("backup 1 --to-folder all -g 1 --json").each("group"), [1]);
}

#[test]
fn backup_of_all_groups_omits_a_group_that_removed_this_host() {
    let mut site = Site::started(2);
    site.join(2);
    site.until("members remove 1 2 -g 2 --yes");
    site.until_it("alive 2 -g 2", |ran| ran.code == 1);
    for set in ["removed", "restarted"] {
        let made = site.until(&format!("backup 2 --to-folder {set} --local --json"));
        assert_eq!(made.each("group"), [1]);
        made.says("no longer a member of group 2");
        site.stop(2);
        site.start(2);
    }
}

#[test]
fn backup_of_a_stopped_host_omits_deleted_groups_and_records_the_snapshot_time() {
    let mut site = Site::started(4);
    site.write(1, 1, "a");
    site.group(1, 2).delete().unwrap();
    site.until("snapshot 1 -g 1");
    let after_snapshot = UNIX_EPOCH.elapsed().unwrap();
    site.stop(1);
    site.expect(1, "backup 1 --to-folder all --last-snapshot").says("no snapshot of groups 3, 4.");
    site.start(1);
    [3, 4].into_iter().for_each(|group| site.group(1, group).delete().unwrap());
    site.stop(1);
    let made = site.expect(0, "backup 1 --to-folder all --last-snapshot --json");
    assert_eq!(made.each("group"), [1]);
    let time = check_backup(&mut &site.files("all")["group-1.backup"][..]).unwrap().time;
    assert!(!time.is_zero() && time <= after_snapshot, "{time:?}");
}

#[test]
fn backup_fails_on_a_host_that_waits_to_join() {
    let mut site = Site::new(2);
    site.start(2);
    site.expect(1, "backup 2 --to-folder all --timeout 0.05").says("not tried: group 2");
    site.stop(2);
    site.expect(1, "backup 2 --to-folder all --last-snapshot").says("groups 1, 2");
    site.groups = 1;
    site.start(2);
    site.expect(1, "backup 2 --to-folder all").says("has not opened group 2");
    site.group(2, 1).delete().unwrap();
    site.expect(1, "backup 2 --to-folder all").says("has not opened group 2.");
}

#[test]
fn restore_refuses_a_backup_folder_that_does_not_match_its_list_of_files() {
    let site = backed_up();
    site.write(1, 2, "later");
    site.until("backup 1 --to later -g 2");
    let (all, later) = (site.files("all"), fs::read(site.folder.join("later")).unwrap());
    let path = |name| site.folder.join("all").join(name);
    for (name, bytes, cause) in [
        ("group-2.backup", None, "lacks file group-2.backup"),
        ("group-2.backup", Some(&later[..]), "is not the backup listed"),
        ("group-2.backup", Some(&all["group-3.backup"]), "is not the backup listed"),
        ("group-4.backup", Some(&later), "does not list file group-4.backup"),
        ("contents.txt", Some(&[]), "incomplete"),
    ] {
        bytes.map_or_else(|| fs::remove_file(path(name)), |it| fs::write(path(name), it)).unwrap();
        site.expect(1, "restore --check --from all").says(cause);
        site.expect(1, &format!("restore new --from all {NEW} --yes")).says(cause);
        assert!(!site.folder.join("new").exists());
        let _ = fs::remove_file(path(name));
        all.iter()
            .for_each(|(name, it)| fs::write(site.folder.join("all").join(name), it).unwrap());
    }
    assert_eq!(site.expect(0, "restore --check --from all").errors, "");
    site.expect(0, "restore --check --from all/group-1.backup").says("one of 3 backups");
    fs::remove_file(path("contents.txt")).unwrap();
    site.expect(0, &format!("restore new --from all {NEW} --yes")).says("has no list");
}

#[test]
fn restore_reads_only_the_chosen_groups() {
    let site = backed_up();
    fs::write(site.folder.join("all/group-1.backup"), "damaged").unwrap();
    fs::remove_file(site.folder.join("all/group-3.backup")).unwrap();
    let restore = |from: &str| format!("restore new --from {from} {NEW} --yes --json");
    site.expect(1, &restore("all -g 2,3")).says("group-3.backup");
    site.expect(1, &restore("all/group-2.backup -g 3")).says("groups [2], not [3]");
    assert!(!site.folder.join("new").exists());
    assert_eq!(site.expect(0, &restore("all -g 2")).each("group"), [2]);
    assert_eq!(site.expect(0, "log list new --json").each("group"), [2]);
}

#[test]
fn a_damaged_or_missing_snapshot_does_not_hide_the_others() {
    let mut site = Site::started(3);
    for group in 1..=3 {
        site.write(1, group, &format!("in {group}"));
        site.until(&format!("snapshot 1 -g {group}"));
    }
    site.stop(1);
    for (name, mut bytes) in site.files("1").into_iter().filter(|it| it.0.ends_with(".snapshot")) {
        let path = site.folder.join("1").join(name);
        match bytes.windows(3).position(|it| it == b"in ").map(|place| place + 3) {
            Some(place) if bytes[place] == b'1' => fs::remove_file(path).unwrap(),
            Some(place) if bytes[place] == b'3' => {
                bytes[place] = b'x';
                fs::write(path, bytes).unwrap();
            }
            _ => {}
        }
    }
    let before = site.files("1");
    site.expect(1, "backup 1 --last-snapshot --to-folder all").says("snapshot of groups 1, 3");
    assert_eq!(site.expect(0, "restore --check --from all --json").each("group"), [2]);
    site.expect(0, "backup 1 --last-snapshot --to two -g 2");
    site.expect(1, "backup 1 --last-snapshot --to three -g 3").says("snapshot of group 3");
    assert!(site.files("1") == before);
    fs::remove_file(site.folder.join("1/raftcore-log")).unwrap();
    site.expect(0, "backup 1 --last-snapshot --to again -g 2");
}

#[test]
fn a_snapshot_behind_the_damage_is_backed_up() {
    let mut site = Site::started(1);
    for command in ["first", "needle"] {
        site.write(1, 1, command);
        site.until("snapshot 1");
    }
    site.stop(1);
    site.damage_log("1", "needle");
    let advice = "\"Repair a damaged folder\"";
    let error = Host::open(site.folder.join("1"), &site.options(1)).unwrap_err();
    assert!(error.reason.contains(advice), "{error}");
    site.expect(1, "log check 1").says(advice);
    assert_eq!(site.expect(0, "backup 1 --last-snapshot --to one --json").each("index"), [2]);
}

#[test]
fn second_restore_is_allowed_only_before_the_group_has_run() {
    let mut site = backed_up();
    site.write(1, 2, "later");
    site.until("backup 1 --to-folder later");
    site.stop(1);
    let restore = |from: &str| format!("restore new --from {from} {NEW} --yes");
    site.expect(0, &restore("all/group-2.backup"));
    site.expect(1, &restore("later")).says("has group 2 already");
    assert_eq!(site.expect(0, "log list new --json").each("group"), [2]);
    for _ in 0..2 {
        assert_eq!(site.expect(0, &(restore("all") + " --json")).each("index"), [1, 1, 1]);
    }
    site.start_with("new", &site.options(1));
    assert_eq!([1, 2, 3].map(|group| site.read(1, group)), ["in 1", "in 2", "in 3"]);
    site.stop(1);
    site.expect(1, &restore("all")).says("the group has run");
}

#[test]
fn a_tilde_means_the_home_folder_in_every_path() {
    let mut site = backed_up();
    site.stop(1);
    for line in [
        "backup ~/1 --last-snapshot --to-folder ~/copy",
        "backup ~/1 --last-snapshot --to ~/one -g 1",
        &format!("restore ~/new --from ~/copy {NEW} --yes"),
        "log check ~/new",
        "certs init ~/ca 1=db1",
    ] {
        let ran = site.command(line).env("HOME", &site.folder).output().unwrap();
        assert!(ran.status.success(), "{line}: {ran:?}");
    }
    assert!(!site.folder.join("~").exists());
    assert_eq!(site.expect(0, "log list new --json").each("group"), [1, 2, 3]);
    site.expect(2, "status ~nobody/data").says("~user");
}

#[test]
fn restore_lists_different_old_members_and_advises_no_second_restore() {
    let mut site = Site::started(2);
    site.start(2);
    site.until(&format!("members add 1 2 {} --learner --wait -g 2", site.address(2)));
    site.until("backup 1 --to-folder all");
    let refused = site.expect(2, &format!("restore new --from all {NEW} --yes"));
    refused.says("Group 1: host 1.\nGroup 2: hosts 1, 2 (learner).");
    refused.says("Naming all groups restores them all");
    let new = "--id 1 --member 1=127.0.0.1:1 --member 2=127.0.0.1:2";
    let restored = site.expect(0, &format!("restore new --from all {new} --yes -g 1,2"));
    restored.says("Restored groups 1, 2.");

    // Host 2 was a member of this backup's group, and the restored host 1 was not.
    site.until(&format!("members add 1 2 {} --wait -g 2", site.address(2)));
    site.until("members remove 2 1 -g 2 --yes");
    site.until("backup 2 --to without-1 -g 2");
    let moved = site.expect(0, &format!("restore other --from without-1 {new} --yes"));
    moved.says("Warning: host 1 was no member of group 2.");
    assert!(!restored.errors.contains("Warning"));
    for ran in [refused, restored, moved] {
        let text = ran.text() + &ran.errors;
        assert!(!text.contains("raftcore restore") && !text.contains("delete"), "{text}");
    }
}

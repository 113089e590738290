//! Tests of `backup` and `restore`.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::{MetadataExt, chown};
use std::process::{Command, Stdio};

use crate::support::{Site, silent_port};

pub(crate) const NEW: &str = "--id 1 --member 1=127.0.0.1:0";

#[test]
fn restoring_from_a_folder_succeeds_only_if_every_backup_is_intact() {
    let mut site = Site::started(3);
    (1..=3).for_each(|group| site.write(1, group, &format!("in {group}")));
    site.expect(2, "backup 1 --to one").says("--group");
    assert_eq!(site.until("backup 1 --to-folder all --json").each("index"), [1, 1, 1]);
    site.expect(1, "backup 1 --to-folder all").says("exists");
    site.expect(3, &format!("restore 1 --from all {NEW} --yes")).says("stop it");
    site.stop(1);

    let last = site.folder.join("all/group-3.backup");
    let whole = fs::read(&last).unwrap();
    fs::write(&last, &whole[..whole.len() - 1]).unwrap();
    site.expect(1, "restore --check --from all").says("group-3.backup");
    site.expect(1, &format!("restore new --from all {NEW} --yes"));
    fs::write(&last, whole).unwrap();
    for wrong in ["--id 2 --member 1=a:1 --member 2=b:1", "--id 1 --member 1=nowhere"] {
        let refused = site.expect(2, &format!("restore new --from all {wrong}"));
        assert!(!refused.errors.contains("are lost"));
    }
    site.expect(5, &format!("restore new --from all {NEW}")).says("Later commands are lost");
    assert!(!site.folder.join("new").exists());

    site.expect(0, &format!("restore new --from all {NEW} --yes"));
    site.start_with("new", &site.options(1));
    assert_eq!([1, 2, 3].map(|group| site.read(1, group)), ["in 1", "in 2", "in 3"]);
}

#[test]
fn piped_backup_can_be_restored_and_the_data_folder_keeps_its_owner() {
    let mut site = Site::started(1);
    site.write(1, 1, "a");
    fs::write(site.folder.join("piped"), site.until("backup 1 --to -").bytes).unwrap();
    site.stop(1);
    let new = site.folder.join("new");
    fs::create_dir(&new).unwrap();
    // Give the data folder to another user, which works only if the test runs as root. The tool
    // must then leave no root-owned files in the folder.
    let _ = chown(&new, Some(4321), Some(4321));
    let mut restore = site.command(&format!("restore new --from - {NEW} --yes"));
    let restored = restore.stdin(File::open(site.folder.join("piped")).unwrap()).output().unwrap();
    assert!(restored.status.success(), "{restored:?}");
    for file in fs::read_dir(&new).unwrap() {
        assert_eq!(file.unwrap().metadata().unwrap().uid(), new.metadata().unwrap().uid());
    }
    site.start_with("new", &site.options(1));
    assert_eq!(site.read(1, 1), "a");
}

#[test]
fn failed_backup_keeps_the_previous_backup_file_and_leaves_no_other_file() {
    let mut site = Site::started(1);
    site.join(2);
    site.write(1, 1, "a");
    fs::create_dir(site.folder.join("out")).unwrap();
    site.until("backup 1 --to out/b");
    assert_eq!(site.folder.join("out/b").metadata().unwrap().mode() & 0o777, 0o600);
    let before = site.files("out");
    site.stop(2);
    site.expect(5, "backup 1 --to out/b").says("will be replaced");
    site.until_it("backup 1 --to out/b --yes --timeout 0.3", |ran| {
        ran.errors.contains("no backup")
    });
    site.expect(1, "backup 1 --to out").says("not a regular file");
    assert!(site.files("out") == before);

    assert_eq!(site.until("backup 1 --to out/c --local --json").each("index"), [1]);
    site.stop(1);
    site.expect(3, "backup 1 --to out/d").says("--last-snapshot");
    assert_eq!(site.expect(0, "backup 1 --to out/d --last-snapshot --json").each("index"), [1]);
}

#[test]
fn stalled_backup_reader_blocks_neither_writes_nor_closing() {
    let mut site = Site::started(1);
    (0..4).for_each(|part| site.write(1, 1, &part.to_string().repeat(1 << 19)));
    let mut backup = site.command("backup 1 --to - --timeout 120");
    let mut backup = backup.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut stream = backup.stdout.take().unwrap();
    stream.read_exact(&mut [0]).unwrap();
    site.write(1, 1, "meanwhile");
    site.stop(1);
    drop(stream);
    assert_eq!(backup.wait().unwrap().code(), Some(1));
}

#[test]
fn a_stopped_folder_with_more_log_files_than_descriptors_is_checked_and_backed_up() {
    let mut site = Site::new(1);
    let mut options = site.options(1);
    (options.log.segment_bytes, options.log.reserve_bytes) = (16 << 10, 16 << 10);
    site.start_with("1", &options);
    site.write(1, 1, "first");
    site.until("snapshot 1");
    (0..100).for_each(|_| site.write(1, 1, &"x".repeat(10_000)));
    site.stop(1);
    for line in ["log check 1", "backup 1 --last-snapshot --to one"] {
        let output = Command::new("sh")
            .args(["-c", &format!("ulimit -n 50 && exec \"$0\" {line}")])
            .arg(env!("CARGO_BIN_EXE_raftcore"))
            .current_dir(&site.folder)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    assert!(site.folder.join("one").exists());
}

#[test]
fn status_of_a_restored_host_without_a_majority_gives_the_commands_that_end_its_wait() {
    let mut site = Site::started(1);
    site.write(1, 1, "a");
    site.until("backup 1 --to backup");
    site.stop(1);
    let [(_two, two), (_three, three)] = [silent_port(), silent_port()];
    let restore = format!("restore new --from backup {NEW} --member 2={two} --member 3={three}");
    site.expect(0, &format!("{restore} --yes")).says("serve nothing until a majority");
    site.start_with("new", &site.options(1));
    let status = site.until_it("status new", |ran| ran.text().contains("Warning about group 1"));
    status.says("remove them with `raftcore members remove`");
    status.says("`raftcore members remove new HOST --group 1`");
    status.says("`raftcore members add new HOST ADDRESS --group 1`");
    site.expect(1, "ready new").says("waits for hosts 2");
    site.expect(0, "alive new");

    site.expect(0, "members remove new 3 --group 1 --yes");
    site.expect(1, "ready new").says("waits for host 2");
    site.start(2);
    site.expect(0, &format!("members add new 2 {} --group 1", site.address(2)));
    site.until("ready new --wait");
    assert_eq!(site.read(2, 1), "a");
}

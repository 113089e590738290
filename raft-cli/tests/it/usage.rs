//! Tests of invalid arguments, closed pipes, the manual page and the shell completion.

use std::io::{self, BufRead, BufReader};
use std::process::Stdio;

use serde_json::Value;

use crate::support::Site;

#[test]
fn exit_code_is_2_for_bad_arguments_and_3_for_a_bad_folder_even_with_json() {
    let site = Site::new(0);
    for line in ["", "members", "status", "status . -g 0", "status . --timeout nan", "backup ."] {
        site.expect(2, line);
    }
    assert!(!site.expect(2, "\u{1b}[2J").errors.contains('\u{1b}'));
    assert_eq!(site.expect(2, "status --json").json()["error"]["code"], 2);
    assert!(!site.expect(2, "--json stauts").errors.contains(r"\n"));
    assert_eq!(site.expect(3, "status missing --json").json()["error"]["code"], 3);
    site.expect(3, "recover continue . --yes").says("no host has used this folder");
    assert!(site.files("").is_empty());
}

#[test]
fn an_address_that_is_too_long_for_a_request_names_its_limit() {
    let site = Site::new(0);
    let address = format!("127.0.0.1:{}7", "0".repeat(9000));
    for call in ["add . 2", "replace . 1 2"] {
        site.expect(2, &format!("members {call} {address}")).says("1024 is the limit");
    }
}

#[test]
fn tool_exits_quietly_when_its_output_is_closed() {
    let site = Site::started(1);
    for line in ["--help", "manual", "completion bash", "status 1 --watch"] {
        let (reader, writer) = io::pipe().unwrap();
        drop(reader);
        let output = site.command(line).stdout(writer).output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{line}: {output:?}");
    }
}

#[test]
fn status_watch_keeps_running_and_reports_that_the_host_has_stopped() {
    let mut site = Site::started(1);
    let mut watch = site.command("status 1 --watch --json").stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines().take(120);
    let mut statuses = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    assert!(statuses.any(|status| status["is_running"] == true));
    site.stop(1);
    assert!(statuses.any(|status| status["is_running"] == false));
    drop(statuses);
    assert!(watch.wait().unwrap().success());
}

#[test]
fn man_page_and_shell_completion_list_the_commands_and_options() {
    let site = Site::new(0);
    let manual = site.expect(0, "manual");
    manual.says(".SS raftcore certs authority switch [OPTIONS] <FOLDER>");
    manual.says(r"\-\-to\-folder <NEW>");
    for shell in ["bash", "zsh", "fish"] {
        site.expect(0, &format!("completion {shell}")).says("wait-safe-to-stop");
    }
}

//! Tests that the structs have the same layout in C and in Rust. They must have no trailing
//! padding, because a field added there would not change `struct_size`. On 64-bit systems they have
//! no padding at all.

use std::fmt::Write as _;
use std::process::Command;

use crate::abi::error::raftcore_error;
use crate::abi::slice::{raftcore_buffer, raftcore_ids, raftcore_slice};
use crate::host::answer::raftcore_answer;
use crate::host::backups::raftcore_restored;
use crate::host::event::raftcore_event;
use crate::host::group_status::{raftcore_group_state, raftcore_member, raftcore_members};
use crate::host::lifecycle::{raftcore_metric_values, raftcore_recovered, raftcore_recoveries};
use crate::host::machine::{
    raftcore_applied, raftcore_command, raftcore_commands, raftcore_state_machine,
};
use crate::host::many_groups::{raftcore_new_group, raftcore_new_groups};
use crate::host::options::{raftcore_address, raftcore_host_options};
use crate::host::repairs::raftcore_verification;
use crate::host::simulation::raftcore_simulation_options;
use crate::node::control::raftcore_peer;
use crate::node::inspect::{
    raftcore_details, raftcore_metrics, raftcore_node_state, raftcore_progress, raftcore_progresses,
};
use crate::node::propose::raftcore_proposed;
use crate::node::ready_types::{
    raftcore_read_state, raftcore_read_states, raftcore_ready, raftcore_soft_state,
};
use crate::storage::callbacks::raftcore_storage_callbacks;
use crate::storage::folder::{raftcore_folder_options, raftcore_folder_state};
use crate::storage::group_data::raftcore_record;
use crate::values::config::raftcore_config;
use crate::values::entry::{raftcore_entries, raftcore_entry, raftcore_hard_state};
use crate::values::membership::{
    raftcore_conf_change, raftcore_conf_change_step, raftcore_conf_state,
};
use crate::values::message::{raftcore_message, raftcore_messages};
use crate::values::snapshot::raftcore_snapshot;

/// A struct as Rust lays it out.
struct Layout {
    name: &'static str,
    size: usize,
    #[cfg_attr(
        not(target_pointer_width = "64"),
        allow(dead_code, reason = "only a test for 64-bit targets reads this field")
    )]
    align: usize,
    /// The name, offset and size of each field.
    fields: Vec<(&'static str, usize, usize)>,
}

const fn size_behind<T>(_: *const T) -> usize {
    size_of::<T>()
}

macro_rules! layouts {
    ($($name:ident { $($(#[$when:meta])? $field:ident),+ $(,)? })+) => {
        vec![$({
            let it = std::mem::MaybeUninit::<$name>::uninit();
            let at = it.as_ptr();
            Layout {
                name: stringify!($name),
                size: size_of::<$name>(),
                align: align_of::<$name>(),
                fields: [$($(#[$when])? (
                    stringify!($field),
                    std::mem::offset_of!($name, $field),
                    // SAFETY: this takes the address of a field of an allocated value, and does not
                    // read it.
                    size_behind(unsafe { &raw const (*at).$field }),
                )),+].to_vec(),
            }
        }),+]
    };
}

fn layouts() -> Vec<Layout> {
    core_layouts().into_iter().chain(host_layouts()).collect()
}

fn core_layouts() -> Vec<Layout> {
    layouts! {
        raftcore_error { struct_size, status, detail, message }
        raftcore_slice { data, len }
        raftcore_ids { items, count }
        raftcore_buffer { data, len, owner }
        raftcore_entry { term, index, data, kind, reserved }
        raftcore_entries { items, count, stride }
        raftcore_hard_state { term, vote, commit }
        raftcore_conf_state {
            struct_size, voters, learners, voters_outgoing, learners_next, auto_leave, reserved,
        }
        raftcore_conf_change_step { node, kind, reserved }
        raftcore_conf_change { struct_size, form, transition, steps, step_count, context, id }
        raftcore_snapshot {
            struct_size, index, term, conf_state, data, #[cfg(target_arch = "arm")] unused,
        }
        raftcore_message {
            to, from, term, log_term, index, commit, vote, reject_hint, kind, reject, encoded,
            context, entries, snapshot, response_number,
        }
        raftcore_messages { items, count, stride }
        raftcore_config {
            struct_size, id, seed, applied, max_message_bytes, max_committed_bytes_per_ready,
            max_uncommitted_bytes, max_inflight_messages, max_inflight_bytes, max_pending_reads,
            election_timeout_ticks, heartbeat_interval_ticks, read_only, message_forms,
            check_quorum, pre_vote, forward_proposals, validate_conf_changes,
            step_down_on_removal, votes_wait_for_sync, async_storage_writes,
            coalesce_appends, auto_persist, reserved, membership_index, answer_stale_requests,
            snapshot_timeout_ticks,
        }
        raftcore_storage_callbacks {
            struct_size, user_data, initial_state, entries, term, first_index, last_index,
            snapshot, finalizer,
        }
        raftcore_folder_options {
            struct_size, segment_bytes, reserve_bytes, memory_bytes, log, log_user_data,
            log_finalizer, #[cfg(target_arch = "arm")] unused,
        }
        raftcore_folder_state {
            struct_size, groups, syncs, bytes_written, unfinished_writes, segments,
            bytes_in_memory, is_space_short, reserved,
        }
        raftcore_record { key, value }
        raftcore_peer { id, context }
        raftcore_proposed { struct_size, outcome, replace_reason, term, first, last, leader }
        raftcore_soft_state { leader, role, reserved }
        raftcore_read_state { index, context }
        raftcore_read_states { items, count, stride }
        raftcore_ready {
            struct_size, number, soft_state, hard_state, snapshot, entries, committed, messages,
            messages_after_sync, read_states, must_sync, reserved, messages_after_apply,
            #[cfg(target_arch = "arm")] unused,
        }
        raftcore_node_state {
            struct_size, id, term, vote, commit, applied, leader, first_index, last_index,
            transferring_to, pending_reads, uncommitted_bytes, role, faulted, has_ready, reserved,
        }
        raftcore_progress {
            id, match_index, next_index, pending_snapshot, inflight_messages, inflight_bytes,
            state, is_learner, recent_active, is_paused, flow_paused, reserved,
        }
        raftcore_progresses { items, count, stride }
        raftcore_details { struct_size, state, membership, progress }
        raftcore_metrics {
            struct_size, elections, leaderships, proposals, proposals_dropped,
            conf_changes_replaced, committed, reads_confirmed, snapshots_sent, snapshots_restored,
            sends_skipped, received, sent, refused,
        }
    }
}

fn host_layouts() -> Vec<Layout> {
    layouts! {
        raftcore_command { index, time_us, data, term }
        raftcore_commands { items, count, stride }
        raftcore_applied { status, reserved, data }
        raftcore_state_machine {
            struct_size, user_data, apply, read, save, restore, finalizer, apply_many, freeze,
            save_frozen, free_frozen, persist, persisted, next_deadline, on_deadline, on_version,
            state_digest, machine_version, reserved, freeze_digest,
        }
        raftcore_event {
            struct_size, kind, reserved, group, host, number, hosts, learners, text,
            #[cfg(target_arch = "arm")] unused,
        }
        raftcore_address { id, address }
        raftcore_host_options {
            struct_size, id, members, member_count, listen, address, timeout_ms,
            election_timeout_ms, snapshot_bytes, snapshot_entries, snapshot_bytes_per_second,
            max_waiting_bytes, segment_bytes, reserve_bytes, memory_bytes, tls_authority,
            tls_certificate, tls_key, allow_unencrypted_network, reserved, on_event,
            event_user_data, event_finalizer, first_start, reserved2, cluster,
            #[cfg(target_arch = "arm")] unused,
            metadata, request_window_ms, max_request_bytes, persist_interval_ms, balance_leaders,
            disable_control, reserved3, single_thread, reserved4, verify_interval_ms,
            preferred_leaders, snapshots_on_demand, reserved5,
        }
        raftcore_new_group {
            id, machine, members, member_count,
            #[cfg(target_arch = "arm")] unused,
        }
        raftcore_new_groups { items, count, stride }
        raftcore_metric_values {
            struct_size, answered, not_accepted, unknown, rejected, connections, log_syncs,
            log_bytes_written, log_unfinished_writes, log_segments, log_bytes_in_memory,
            is_space_short, reserved, certificate_days, authority_days,
        }
        raftcore_simulation_options {
            struct_size, user_data, make_machine, digest, seed, members, ignore_results,
        }
        raftcore_recovered { group, folder, last }
        raftcore_recoveries { items, count, stride }
        raftcore_restored { struct_size, group, index }
        raftcore_verification { struct_size, index, differing, silent }
        raftcore_answer { struct_size, status, reserved, data, message, silent, detail, reserved2 }
        raftcore_member {
            host, number, address, lag, last_contact_ms, is_voter, reserved, is_lost, reserved2,
            metadata, never_votes, reserved3, health, reserved4, snapshot_sent_bytes,
            snapshot_total_bytes,
        }
        raftcore_members { items, count, stride }
        raftcore_group_state {
            struct_size, group, host, number, leader, term, commit, applied, last, commands,
            members, waits_for, stopped, is_ready, is_resting, machine_version, reserved,
            failed_command, skipped_commands, saves, restores, persists,
        }
    }
}

#[test]
#[cfg(target_pointer_width = "64")]
fn no_struct_has_padding() {
    for layout in layouts() {
        let mut end = 0;
        for (field, offset, size) in layout.fields {
            assert_eq!(offset, end, "{}.{field}", layout.name);
            end = offset + size;
        }
        assert_eq!(layout.size, end, "{}", layout.name);
    }
}

#[test]
fn no_extensible_struct_ends_in_padding() {
    for layout in layouts() {
        let end = layout.fields.last().map_or(0, |(_, offset, size)| offset + size);
        let never_grows = layout.name == "raftcore_address";
        assert!(layout.size == end || never_grows, "{} ends in padding", layout.name);
    }
}

/// `make abi` also compares `abi.txt` with the layouts that C compilers report for the header.
#[test]
#[cfg(target_pointer_width = "64")]
fn layout_matches_the_committed_abi_file() {
    let committed = include_str!("../../tests/releases/abi/abi.txt");
    let of_structs = |line: &&str| line.starts_with("struct ") || line.starts_with("  ");
    let mut committed = committed.lines().filter(of_structs);
    let mut layouts = layouts();
    let mut names = Vec::new();
    while let Some(line) = committed.next() {
        let words: Vec<_> = line.split_whitespace().collect();
        let at = layouts.iter().position(|layout| layout.name == words[1]);
        let layout = layouts.remove(at.unwrap_or_else(|| panic!("{line}: unknown or twice")));
        assert_eq!(layout.size.to_string(), words[2], "{line}");
        for (field, offset, size) in layout.fields {
            let line = committed.next().unwrap_or_default();
            assert_eq!(line.trim(), format!("{field} {offset} {size}"), "{}", layout.name);
        }
        names.push(layout.name);
    }
    assert!(layouts.is_empty() && !names.is_empty(), "some structs are missing from abi.txt");
}

/// `make header` generates `raftcore_layouts.txt` from the text of the C headers, without a
/// compiler.
#[test]
#[cfg(target_pointer_width = "64")]
fn layout_matches_the_generated_layouts_file() {
    let installed = include_str!("../../include/raftcore_layouts.txt");
    let mut listed: Vec<&str> = installed.split("\nstruct ").skip(1).collect();
    listed.sort_unstable();
    let mut layouts = layouts();
    layouts.sort_by_key(|layout| layout.name);
    assert_eq!(listed.len(), layouts.len(), "raftcore_layouts.txt is stale: run `make header`");
    for (text, Layout { name, size, align, fields }) in listed.into_iter().zip(layouts) {
        let mut lines = text.lines();
        assert_eq!(lines.next().unwrap(), format!("{name} size {size} align {align}"));
        let without_type =
            |line: &str| line.split_whitespace().take(3).collect::<Vec<_>>().join(" ");
        let actual = fields.iter().map(|(field, offset, size)| format!("{field} {offset} {size}"));
        assert_eq!(
            lines.map(without_type).collect::<Vec<_>>(),
            actual.collect::<Vec<_>>(),
            "{name}"
        );
    }
}

#[test]
fn every_struct_in_the_headers_has_a_layout_test() {
    let header =
        [include_str!("../../include/raftcore.h"), include_str!("../../include/raftcore_host.h")];
    let header = header.concat();
    let here: Vec<_> = layouts().iter().map(|layout| layout.name).collect();
    for line in header.lines() {
        let Some(rest) = line.strip_prefix("typedef struct ") else { continue };
        if let Some(name) = rest.strip_suffix(" {") {
            assert!(here.contains(&name), "{name}");
        }
    }
}

#[test]
fn c_compiler_and_rust_agree_on_struct_layouts() {
    let mut source = String::from("#include <stddef.h>\n#include \"raftcore_host.h\"\n");
    let mut number = 0;
    let mut claim = |claim: String| {
        number += 1;
        let _ = writeln!(source, "typedef char claim_{number}[({claim}) ? 1 : -1];");
    };
    for layout in layouts() {
        let name = layout.name;
        claim(format!("sizeof({name}) == {}", layout.size));
        for (field, offset, size) in layout.fields {
            claim(format!("offsetof({name}, {field}) == {offset}"));
            claim(format!("sizeof((({name} *)0)->{field}) == {size}"));
        }
    }
    let path = std::env::temp_dir().join(format!("raftcore-layout-{}.c", std::process::id()));
    std::fs::write(&path, source).unwrap();
    let include = concat!(env!("CARGO_MANIFEST_DIR"), "/../include");
    let cc = std::env::var("CC").unwrap_or_else(|_| "cc".to_owned());
    let output = Command::new(cc)
        .args(["-std=c99", "-fsyntax-only", "-Wall", "-Wextra", "-Werror", "-I", include])
        .arg(&path)
        .output()
        .unwrap();
    std::fs::remove_file(&path).unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

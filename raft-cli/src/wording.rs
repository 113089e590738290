//! The only place where the tool searches or rewrites the text of a host's messages.
//!
//! Some messages recommend a call of the library, for which the tool has a command. They arrive as
//! text alone: hosts pass refusals to each other as text, folders store them so, and a running host
//! sends its warnings so. Other messages quote the errors of the user's program, which must stay as
//! they are. So a message is recognised by its beginning, which is never such a quotation.

/// How the messages that recommend a call begin, without the words that hold an id or an address.
/// raft-host/src/engine and raft-host/src/api/members.rs write them.
const BEGINNINGS: [&str; 18] = [
    "no leader",
    "host does not vote yet: ",
    "host had another folder in this group",
    "host has added host ",
    "host is a learner: ",
    "host is a member of this group",
    "host is not a member: ",
    "host is running, but no longer has",
    "host no longer has the group's data",
    "host runs on another folder",
    "the call timed out",
    "the call's outcome was not confirmed",
    "the folder of host is an older copy",
    "the group has started without host ",
    "the leader did not respond",
    "the machine at is not the member",
    "the restored group waits for",
    "this is not host ",
];

/// Whether the whole message is the library's, and may recommend one of its calls.
fn may_name_call(message: &str) -> bool {
    let words: Vec<_> = message.split(' ').filter(|it| !it.contains(char::is_numeric)).collect();
    let words = words.join(" ");
    // Another host's refusal follows one of these introductions.
    let own = words
        .trim_start_matches("group cannot be founded: ")
        .trim_start_matches("at ")
        .trim_start_matches("refused: ")
        .trim_start_matches("host cannot join: ");
    BEGINNINGS.iter().any(|beginning| own.starts_with(beginning))
}

/// Whether the library recommends `add_member` in this message.
pub(crate) fn advises_adding(message: &str) -> bool {
    may_name_call(message) && message.contains("add_member")
}

/// Whether this is the warning of a founder that waits for `raftcore found`.
pub(crate) fn advises_founding(message: &str) -> bool {
    message.starts_with("not founded: ")
}

/// Whether the host has refused a request because its release lacks it.
pub(crate) fn is_unknown_request(message: &str) -> bool {
    message.contains("the host does not know this request: ")
}

/// Replaces the calls that the library recommends by the tool's commands.
pub(crate) fn for_tool(message: &str) -> String {
    if !may_name_call(message) {
        return message.to_owned();
    }
    message
        .replace("call add_member", "run add_member")
        .replace("add_member", "`raftcore members add`")
        .replace("remove_member", "`raftcore members remove`")
        .replace("add_learner", "`raftcore members add --learner`")
        .replace("call recover_lost_quorum", "run `raftcore recover`")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Running hosts of 0.1.9 send these texts, and their folders store some of them.
    const MESSAGES: [&str; 21] = [
        "the leader did not respond before the timeout (host 2: this is not host 2: no name fits. \
         If the host has moved, call add_member with its new address)",
        "no leader (host 2: this is not host 2: no name fits. If the host has moved, call \
         add_member with its new address)",
        "host 3 no longer has the group's data, and does not count as a member: add it again with \
         add_member",
        "host 2 cannot join: host 1 has added host 2, but the `members` option of host 2 lists \
         host 3, which belongs to another cluster. Correct `members`, or the address in add_member",
        "no leader: this host is not a member yet. Add it with add_member on a member",
        "no leader: too many voters run without their data. Start them on their folders, or else \
         stop all hosts and call recover_lost_quorum",
        "host 2 does not vote yet: check that it was added with add_member and is running",
        "host 2 had another folder in this group, according to host 1. If its disk was lost, keep \
         it running and add it again with add_member.",
        "host 1 has added host 2, but the `members` option of host 2 lists host 3, which belongs \
         to another cluster or is creating one. Correct `members`, or the address in add_member",
        "host 2 is a learner: call add_member to make it a voter",
        "host 2 is a member of this group, according to host 1, but its folder no longer has the \
         group's data. Keep it running and add it again with add_member",
        "host 9 is not a member: add host 8 with add_member",
        "host 2 is running, but no longer has the group's data: add it again with add_learner",
        "host 2 runs on another folder than the group has recorded for it, and does not count as a \
         member. If its disk was lost, add it again with add_member",
        "the folder of host 2 is an older copy, or a host has run on a clone of it. Stop any stray \
         copy. Move nothing unless the real host has stopped with this message. Then follow \
         \"Replace a lost disk\" in the guide (docs/src/host-members.md), which ends with \
         add_member",
        "the group has started without host 2, according to host 1. To join it, keep the host \
         running and add it with add_member",
        "the machine at db:7100 is not the member on host 2: add it again with add_member",
        "this is not host 2: no name fits. If the host has moved, call add_member with its new",
        "refused: this is not host 2: no name fits. If the host has moved, call add_member with",
        "at db:7100: this is not host 2: no name fits. If the host has moved, call add_member with",
        "at [::1]:7100: host 1 has added host 2, but the `members` option of host 2 lists host 3, \
         which belongs to another cluster. Correct `members`, or the address in add_member",
    ];

    #[test]
    fn the_messages_of_a_host_name_the_commands_of_the_tool() {
        for message in MESSAGES {
            let shown = for_tool(message);
            assert!(shown.contains("`raftcore ") && !shown.contains('_'), "{shown}");
            assert!(!shown.contains("call "), "{shown}");
            assert_eq!(advises_adding(message), message.contains("add_member"), "{message}");
        }
    }

    #[test]
    fn the_errors_of_a_program_stay_as_they_are_even_if_they_quote_a_host() {
        for own in MESSAGES {
            for message in [
                format!("entry 7: command 3 cannot be applied: the state machine failed: {own}"),
                format!("the state was not restored: {own}"),
                format!("host 2 cannot join: it has stopped in this group ({own})"),
                format!("KeyError: 'add_member: {own}'"),
            ] {
                assert_eq!(for_tool(&message), message);
                assert!(!advises_adding(&message), "{message}");
            }
        }
    }
}

"""Finds the calls, options and fields of the host API that no test script uses.

Every test script runs in every language. A script fails if it uses a call, option or field that the
language's binding does not offer. So if the scripts together use the whole Rust and C API, passing
tests prove that every binding offers that whole API.
"""

import re
from collections.abc import Iterator

from build import ROOT
from player import Step

STRUCTS = {
    "open": ("Options", "raftcore_host_options"),
    "status": ("Status", "raftcore_group_state"),
    "member": ("MemberStatus", "raftcore_member"),
    "metric_values": ("Metrics", "raftcore_metric_values"),
    "recover_lost_quorum": ("Recovered", "raftcore_recovered"),
    "verify": ("Verification", "raftcore_verification"),
    "restore_backup": ("Restored", "raftcore_restored"),
}
"""Each key names an API function. The value names the struct that the function takes or returns,
first in Rust and then in C."""

RUST_NAMES = {
    "Host.try_close": "close",
    "Host.group": "open",
    "Host.groups": "open_many",
    "Group.close": "close_group",
    "Group.id": "status",
    "Group.session": "open_session",
    "Options.timeout": "timeout_ms",
    "Options.election_timeout": "election_timeout_ms",
    "Options.persist_interval": "persist_interval_ms",
    "Options.request_window": "request_window_ms",
    "Options.verify_interval": "verify_interval_ms",
    "Options.tls": "tls_key",
    "Options.log": "segment_bytes",
    "Status.member": "number",
    "MemberStatus.member": "number",
    "MemberStatus.last_contact": "last_contact_ms",
    "Metrics.log": "log_syncs",
}
"""Maps a name in the Rust API to the name in the test scripts and in C, where the two differ."""

C_NAMES = {"raftcore_group_close": "close_group"}
"""Maps C functions to their names in test scripts. A script name is normally the C name without its
prefix, such as `raftcore_group_`. For these functions, that name would be ambiguous."""

C_FIELDS = {"disable_control": "control"}
"""Maps C fields to their names in test scripts. Each of these C fields is the negation of the
script's option, because a C field must default to zero."""

# Only Rust has these two items. Other languages pass a timeout to each call, and query each group's
# status separately.
ONLY_IN_RUST = {"Group.with_timeout", "Metrics.groups"}
# Only Rust has these histograms as fields. Other languages expose them only in the metrics text.
ONLY_IN_RUST |= {f"Metrics.{name}_times" for name in ("commit", "sync", "apply")}
ONLY_IN_C = re.compile(r"struct_size|reserved\d*|unused|member_count|event_\w+|\w*destroy")


def in_rust() -> Iterator[tuple[str, str | None, str]]:
    """Yields `(full_name, call, script_name)` for each item of the Rust API. For a struct field,
    `call` is the API call that uses the struct; for a method it is None. `script_name` is the
    item's name in test scripts."""
    folders = [ROOT / "raft-host/src" / name for name in ("api", "offline", "types")]
    files = [path for folder in folders for path in folder.rglob("*.rs")]
    source = "".join(path.read_text() for path in files)

    def names(head: str, owner: str, pattern: str) -> Iterator[tuple[str, str]]:
        bodies = re.findall(rf"(?ms)^{head} {owner} {{\n(.*?)^}}", source)
        found = re.findall(rf"(?m)^    pub {pattern}", "".join(bodies))
        if not found:
            raise LookupError(f"cannot find the declaration `{head} {owner}` in raft-host/src")
        for name in found:
            if (full := f"{owner}.{name}") not in ONLY_IN_RUST:
                yield full, name

    for owner in ("Host", "Group", "Session"):
        prefix = "session_" if owner == "Session" else ""
        for full, name in names("impl", owner, r"(?:const )?fn (\w+?)(?:_async|_with)?[(<]"):
            yield full, None, RUST_NAMES.get(full, prefix + name)
    for call, (struct, _) in STRUCTS.items():
        for full, name in names("pub struct", struct, r"(\w+):"):
            yield full, call, RUST_NAMES.get(full, name)


def in_c() -> Iterator[tuple[str, str | None, str]]:
    """Yields `(full_name, call, script_name)` for each item of the C API. `in_rust` explains the
    three values."""
    for function in (ROOT / "raft-ffi/exports.txt").read_text().split():
        found = re.fullmatch(r"raftcore_(?:host_|group_|(?=session_))(\w+?)(?:_async)?", function)
        if found and not ONLY_IN_C.fullmatch(found[1]):
            yield function, None, C_NAMES.get(function.removesuffix("_async"), found[1])
    header = re.sub(r"//.*", "", (ROOT / "include/raftcore_host.h").read_text())
    for call, (_, struct) in STRUCTS.items():
        [body] = re.findall(rf"(?s)typedef struct {struct} {{(.*?)}}", header)
        for field in re.findall(r"(\w+);", body):
            if not ONLY_IN_C.fullmatch(field):
                yield f"{struct}.{field}", call, C_FIELDS.get(field, field)


def unused_names(steps: list[Step]) -> Iterator[str]:
    """Yields an error message for each API call, option or field that no test script step uses."""
    used: set[tuple[str | None, str]] = {(None, step.call[0]) for step in steps}
    for step in steps:
        pairs = (word for word in step.call + step.expected if "=" in word)
        used |= {(step.call[0], word.partition("=")[0]) for word in pairs}
    for where, call, name in dict.fromkeys([*in_rust(), *in_c()]):
        if (call, name) not in used:
            yield (
                f"no test script uses {where}: offer it in every language, and use `{name}` in "
                "a script"
            )

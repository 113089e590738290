"""The known and accepted API breaks. docs/src/upgrades.md tells users what to change."""

COMMIT_IN_VOTES = (
    "0.1.1 added the field `committed`, and programs of that release may use it. The current "
    "API cannot match both 0.1.0 and 0.1.1, so it follows 0.1.1."
)
STEP_DOWN = {
    "raftcore._raftcore.Config.__new__: Parameter default was changed step_down_on_removal": (
        "With the old default of step_down_on_removal, a leader that had removed itself led "
        "forever and dropped every write. A program that passes False keeps that behaviour."
    )
}
BLOCKS = (
    "0.1.1 removed the block header, along with its type parameter and arguments. The current "
    "API cannot match both 0.1.0 and 0.1.1, so it follows 0.1.1."
)
BLOCKS_OF_0_1_0 = [
    *(
        f"inherent_method_missing: {method}"
        for method in (
            "Shared::header",
            "Shared::header_mut",
            "Shared::is_same_block",
            "Writer::into_shared",
            "Writer::is_full",
            "Writer::move_on",
            "Writer::shared",
        )
    ),
    "method_parameter_count_changed: raftcore_blocks::Writer::new takes 2 parameters, "
    "but now takes 1 parameters",
    "method_parameter_count_changed: raftcore_blocks::Writer::share takes 0 parameters, "
    "but now takes 1 parameters",
    "type_allows_fewer_generic_type_params: Struct Shared allows 2 -> 1 generic types",
    "type_allows_fewer_generic_type_params: Struct Writer allows 2 -> 1 generic types",
]

ACCEPTED: dict[tuple[str, str], dict[str, str]] = {
    ("rust", "0.1.0"): {
        "raftcore: constructible_struct_adds_field: field VoteRequest.committed": COMMIT_IN_VOTES,
        "raftcore: constructible_struct_adds_field: field VoteResponse.committed": COMMIT_IN_VOTES,
        **{f"raftcore-blocks: {line}": BLOCKS for line in BLOCKS_OF_0_1_0},
    },
    ("python", "0.1.0"): STEP_DOWN,
    ("python", "0.1.1"): STEP_DOWN,
    ("python", "0.1.2"): STEP_DOWN,
}
"""Maps a language and a release to its accepted API breaks: each line of the API checker's report,
with the reason for accepting it."""

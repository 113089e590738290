//! Simulation seeds that once failed. They run before all other seeds.

/// Each seed, with the situation that it reproduces.
pub const REGRESSIONS: &[(u64, &str)] = &[
    (3, "a snapshot is acknowledged, but no Ready required its sync"),
    (11, "no existing snapshot lists a joining member in its membership"),
    (23, "a member that ticks twice as fast as the other members prevents every election"),
    (155, "a leader committed its own removal, and no other member can win an election"),
    (
        587,
        "a node wins an election with the votes of other members while its own disk writes are \
         pending",
    ),
    (695, "a snapshot arrives before a membership change is applied"),
    (920, "a leader demoted itself, and the message announcing the demotion's commit was lost"),
    (1122, "a mixed configuration never learns of a higher term"),
    (2200, "a learner has a higher term than the leader"),
    (103_118, "a leader that is not a voter confirmed a read without asking any voter"),
    (
        1_795_255_099_078_266,
        "a log entry with a membership change was overwritten before the next Ready",
    ),
    (
        1_795_248_815_001_430,
        "a member is fifty terms behind, and needs eleven election timeouts to gain each term",
    ),
    (
        1_795_246_811_022_996,
        "only a slow member can win the election, but faster members campaign first",
    ),
    (
        1_797_993_970_008_447,
        "new members wait longer and longer for a snapshot whose membership includes them",
    ),
    (1_798_228_472_009_218, "a cancelled transfer left the group in a joint configuration"),
    (1_798_288_388_001_667, "transfer requests keep a leader with a hung disk from resigning"),
    (
        1_798_815_287_000_383,
        "an election is due while an apply thread has compacted entries that it has not reported",
    ),
    (1_798_815_819_000_406, "a leadership transfer reaches a member in that state"),
];

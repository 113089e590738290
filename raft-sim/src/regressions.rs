//! Seeds that once failed: they run before all others.

/// Each seed, with the situation that it reproduces.
pub const REGRESSIONS: &[(u64, &str)] = &[
    (3, "a snapshot is acknowledged, but no Ready required its sync"),
    (11, "a joining member is not in any existing snapshot"),
    (23, "a member that ticks twice as fast prevents every election"),
    (155, "a leader committed its own removal, and no other member can win"),
    (587, "a leader elected by others while its own disk is behind"),
    (695, "a snapshot arrives before a membership change is applied"),
    (920, "a leader demoted itself, and the commit message was lost"),
    (1122, "in a mixed configuration, a higher term never reaches the leader"),
    (2200, "a learner with a higher term than the leader's"),
    (103_118, "a non-voting leader confirmed a read alone"),
    (1_795_255_099_078_266, "a membership change was replaced before a Ready reported that"),
    (1_795_248_815_001_430, "a member lags by fifty terms, and gains one in eleven timeouts"),
    (1_795_246_811_022_996, "only a slow member can win, but faster members campaign first"),
    (1_797_993_970_008_447, "new members wait longer and longer for a snapshot that names them"),
    (1_798_228_472_009_218, "a cancelled transfer left the group in a joint configuration"),
    (1_798_288_388_001_667, "transfer requests keep a leader with a hung disk from resigning"),
];

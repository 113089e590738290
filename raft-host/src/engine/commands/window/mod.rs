//! Flow control: limits how many of this host's commands may be in the log but not applied.
//!
//! A command in the log cannot be withdrawn: it delays all later calls, even after its caller has
//! timed out. So commands beyond a limit, called the window, wait in a queue, where they can still
//! be refused. One measurement steers the window: how long committed entries wait to be applied,
//! here or on a majority of the voters, whichever is longer. As in TCP, the window grows while that
//! wait is short, and shrinks while it is long.
//!
//! The host sends one window in each period, which is the time that applying a window takes. So a
//! round trip does not limit the rate: if it spans several periods, as many windows are in flight.
//!
//! The tables in the tests below show each rule with numbers.

mod invariants;

use std::time::Duration;

use crate::engine::context::Context;

/// The size of the window at the start, in commands. An unused window does not stay larger.
const FIRST_SIZE: f64 = 64.0;
/// The window grows by at most this factor at a time, and to at most this multiple of its use.
const GROWTH: f64 = 4.0;
/// At a tick, a window above its safe size shrinks to this multiple of its use.
const HEADROOM: f64 = 2.0;
/// The window never closes, so that the wait is still measured.
const MIN_SIZE: f64 = 1.0;
/// The smallest batch in which commands share a fixed cost, such as a database's commit.
const PAIR: f64 = 2.0;
/// The state machine may idle for this part of a command's time before one more command is sent.
const TOLERATED_IDLING: f64 = 0.1;

/// Amounts are in commands. They are fractions, because a tick may be shorter than one command.
#[derive(Debug, Default)]
pub(crate) struct Window {
    /// How many commands may be sent in one period.
    size: f64,
    /// The size up to which the wait stays far below the target. Beyond it, the window grows more
    /// slowly: other hosts and groups may be filling theirs too, and reports take time to arrive.
    safe_size: f64,
    /// The commands that were sent, and are neither applied nor given up.
    in_flight: f64,
    /// The commands that were sent, less one window for each period since then.
    recent: f64,
    /// The most commands in flight since the last tick.
    peak: f64,
    /// This host's commands that were applied since the last measurement.
    applied: f64,
    /// How many were applied in the last measurement that had any.
    measured: f64,
    /// How long the last of this host's commands took to be committed.
    round_trip: Duration,
    /// For how many periods a command is in flight: those of the round trip, and one to apply it.
    periods: f64,
    /// When the first of the entries that are being applied arrived as committed.
    committed: Duration,
    /// Whether the state machine was idle at a tick, after the last tick at which entries waited.
    has_idled: bool,
    /// Whether the majority waits longer than this member. A command that is applied here then
    /// still waits there, so it makes no room for another. Instead, the whole window is free again
    /// after each wait of the majority.
    is_throttled: bool,
    /// When that last happened.
    renewed: Duration,
    /// When the throttled window last grew. The majority reports the effect only after a round trip
    /// plus its wait, so the window does not grow again before that.
    grown: Duration,
}

impl Window {
    pub(super) fn new() -> Self {
        Self {
            size: FIRST_SIZE,
            safe_size: FIRST_SIZE,
            periods: 1.0,
            measured: FIRST_SIZE,
            ..Self::default()
        }
    }

    /// How many more commands may be sent now.
    pub(super) fn room(&self) -> usize {
        // Commands must not pile up while nothing is committed. Round up if the state machine idles
        // between slow commands.
        let most = self.size * self.periods;
        let most = if self.has_idled { (most - TOLERATED_IDLING).ceil() } else { most.round() };
        // Two commands are sent together, or each batch would hold only one of them.
        if self.size == PAIR && most == PAIR && self.in_flight > 0.0 {
            return 0;
        }
        (most - self.in_flight).min(self.left_in_period()) as usize
    }

    /// How many more commands the rate of one window in each period allows now.
    ///
    /// Rounding up would let a window of one send two slow commands almost at once. They would
    /// share a batch, and the state machine would then idle for a round trip.
    fn left_in_period(&self) -> f64 {
        (self.size - self.recent).round()
    }

    pub(super) const fn round_trip(&self) -> Duration {
        self.round_trip
    }

    pub(super) fn on_sent(&mut self, commands: usize) {
        self.in_flight += commands as f64;
        self.recent += commands as f64;
        self.peak = self.peak.max(self.in_flight);
    }

    /// Called when commands are no longer in flight, whether they were applied or not.
    pub(super) fn on_removed(&mut self, commands: usize) {
        self.in_flight -= commands as f64;
        if !self.is_throttled {
            self.recent = self.recent.min(self.in_flight);
        }
    }

    /// Called when the state machine gets entries, the first of which arrived as committed at this
    /// time.
    pub(crate) fn on_applying(&mut self, committed: Duration) {
        self.committed = committed;
    }

    pub(super) fn on_applied(&mut self, commands: usize, sent: Duration) {
        self.applied += commands as f64;
        self.round_trip = self.committed.saturating_sub(sent);
    }

    /// Called with each new measurement of this member's wait.
    pub(crate) fn on_own_wait(&mut self, wait: Duration, context: &Context) {
        if !self.is_throttled {
            self.resize(self.applied, wait, context);
        }
        if self.applied > 0.0 {
            self.measured = std::mem::take(&mut self.applied);
        }
    }

    /// Called before a tick at which the state machine is idle, or at which entries wait for it.
    pub(crate) fn set_idled(&mut self, has_idled: bool) {
        self.has_idled = has_idled;
    }

    /// `round` is how long this member takes to apply what has been committed.
    pub(crate) fn tick(&mut self, round: Duration, majority_wait: Duration, context: &Context) {
        let tick = context.tick();
        // Reports are a tick old, so a smaller difference than that means nothing. But while
        // throttling holds commands back, it may be the only reason for a short wait.
        let holds_back = self.is_throttled && self.left_in_period() <= 0.0;
        self.is_throttled = majority_wait > if holds_back { round } else { round + tick };
        let used = std::mem::replace(&mut self.peak, self.in_flight).max(self.recent);
        let period = context.target_wait().max(round.mul_f64(self.size / self.measured));
        if used == 0.0 {
            // The next commands may meet another leader, or a state machine that has slowed down.
            self.round_trip = Duration::ZERO;
        }
        self.periods = 1.0 + self.round_trip.div_duration_f64(period);
        self.safe_size = self.safe_size.min(FIRST_SIZE.max(used * GROWTH));
        if self.is_throttled {
            self.throttle(used, majority_wait, context);
        } else {
            self.size = self.size.min(self.safe_size.max(used.max(MIN_SIZE) * HEADROOM));
            self.recent -= self.size * tick.div_duration_f64(period);
            // A window that has shrunk owes nothing for its former size.
            self.recent = self.recent.clamp(0.0, self.size);
        }
    }

    /// Resizes and frees the window after each wait of the majority. On a distant member, the
    /// reports of that wait are a round trip old, so acting on each short one would overshoot.
    fn throttle(&mut self, used: f64, majority_wait: Duration, context: &Context) {
        let now = context.now();
        let target = context.target_wait();
        let period = majority_wait.max(self.round_trip.min(target)).min(context.election_timeout());
        // The period ends at the nearest tick, so up to half a tick early. Real ticks are always a
        // little late.
        if now + context.tick() / 2 <= self.renewed + period {
            return;
        }
        let before = self.size;
        // The wait is that of an earlier period. A full correction would overshoot, so correct for
        // the mean of that wait and the target.
        self.resize(used.min(self.size), (majority_wait + target) / 2, context);
        if now < self.grown + self.round_trip + majority_wait {
            self.size = self.size.min(before);
        } else if self.size > before {
            self.grown = now;
        }
        self.recent = 0.0;
        self.renewed = now;
    }

    /// Scales the window by how far the wait of these commands was below or above the target.
    /// Rounding up lets a small window gain on the large windows of other hosts and groups.
    fn resize(&mut self, commands: f64, wait: Duration, context: &Context) {
        if commands == 0.0 {
            return;
        }
        let scaled = (commands * context.target_wait().div_duration_f64(wait)).ceil();
        let most = FIRST_SIZE.max(self.peak * GROWTH).min(self.size + commands * (GROWTH - 1.0));
        self.safe_size = (scaled / GROWTH).clamp(MIN_SIZE, most);
        // The wait of a single command may be all fixed cost. Only a larger batch can tell. A
        // window of one tries a pair only if twice the wait is less than an election timeout.
        let may_try = self.size > MIN_SIZE || wait * 2 < context.election_timeout();
        let least = if commands == MIN_SIZE && may_try { PAIR } else { MIN_SIZE };
        // The window at most doubles in a round trip, and a few commands say little about many.
        let grown = (commands * GROWTH).clamp(self.size, self.size + commands / self.periods);
        self.size = scaled.min(self.safe_size.max(grown)).max(least);
    }
}

/// The window's rules as tables. Times are in milliseconds. With the default options, a tick is
/// 100, the target wait is 200, and the election timeout is 1000.
#[cfg(test)]
mod tests {
    use super::*;

    /// A window, with the calls that its member makes.
    struct Member {
        window: Window,
        context: Context,
        round_trip: u64,
    }

    const fn ms(time: u64) -> Duration {
        Duration::from_millis(time)
    }

    impl Member {
        fn new(round_trip: u64) -> Self {
            let mut context = Context::simulated();
            context.clocks.now = ms(60_000);
            Self { window: Window::new(), context, round_trip }
        }

        /// Sends commands and applies them, after they have waited this long for the state machine.
        fn write(&mut self, commands: usize, wait: u64) {
            self.window.on_sent(commands);
            self.window.on_applying(self.context.now());
            self.window.on_removed(commands);
            self.window.on_applied(commands, self.context.now() - ms(self.round_trip));
            self.window.on_own_wait(ms(wait), &self.context);
        }

        fn tick(&mut self, round: u64, majority_wait: u64) {
            self.context.clocks.now += self.context.tick();
            self.window.tick(ms(round), ms(majority_wait), &self.context);
        }

        /// Sends all that the window allows after each tick, while nothing is committed.
        fn send_without_commits<const TICKS: usize>(&mut self, round: u64) -> [usize; TICKS] {
            std::array::from_fn(|_| {
                self.tick(round, 0);
                let room = self.window.room();
                self.window.on_sent(room);
                room
            })
        }

        /// Sends all that the window allows after each tick, and applies it here at once.
        fn write_ahead_of_majority<const TICKS: usize>(
            &mut self,
            majority_waits: [u64; TICKS],
        ) -> [usize; TICKS] {
            majority_waits.map(|majority_wait| {
                self.tick(0, majority_wait);
                let room = self.window.room();
                if room > 0 {
                    self.write(room, 200);
                }
                room
            })
        }
    }

    #[test]
    fn a_new_window_has_room_for_64_commands_in_flight() {
        for (sent, removed, room) in [(0, 0, 64), (10, 0, 54), (64, 0, 0), (70, 0, 0), (64, 10, 10)]
        {
            let mut window = Window::new();
            window.on_sent(sent);
            window.on_removed(removed);
            assert_eq!(window.room(), room, "{sent} sent, {removed} removed");
        }
    }

    #[test]
    fn the_wait_of_a_full_window_scales_it_towards_the_target() {
        // The round trip, the wait of 64 commands, and the room afterwards.
        let table = [
            (0, 60_000, 1), // It never closes.
            (0, 400, 32),
            (0, 300, 43), // It rounds up.
            (0, 200, 64),
            (0, 160, 80),
            (0, 50, 128),  // Near the target, it at most doubles,
            (200, 50, 96), // and that takes a round trip.
            (0, 20, 160),  // It grows faster up to a quarter of the target,
            (0, 1, 256),   // but at most fourfold.
        ];
        for (round_trip, wait, room) in table {
            let mut member = Member::new(round_trip);
            member.write(64, 200);
            member.tick(0, 0);
            member.write(64, wait);
            assert_eq!(member.window.room(), room, "round trip {round_trip}, wait {wait}");
        }
    }

    #[test]
    fn a_window_grows_to_at_most_four_times_its_use() {
        for (commands, room) in [(1, 64), (16, 64), (20, 80), (32, 128)] {
            let mut member = Member::new(0);
            member.write(commands, 1);
            assert_eq!(member.window.room(), room, "{commands} quick commands");
        }
    }

    #[test]
    fn a_window_that_is_little_used_shrinks_at_a_tick() {
        // The wait of 64 commands, the use in a later tick, and the room afterwards.
        let table = [
            (1, 100, 256), // A window of 256 whose wait is far below the target keeps
            (1, 20, 80),   // four times its use,
            (1, 0, 64),    // and at least its first size.
            (200, 40, 64), // A window of 64 whose wait is at the target keeps
            (200, 20, 40), // twice its use,
            (200, 0, 16),  // and at least what takes a quarter of the target.
        ];
        for (wait, used, room) in table {
            let mut member = Member::new(0);
            member.write(64, wait);
            member.tick(0, 0);
            member.window.on_sent(used);
            member.window.on_removed(used);
            member.tick(0, 0);
            assert_eq!(member.window.room(), room, "wait {wait}, {used} used");
        }
    }

    #[test]
    fn after_a_single_slow_command_the_window_tries_a_pair() {
        // The commands and the wait of each batch, and the room afterwards.
        let table: [(&[(usize, u64)], usize); 4] = [
            (&[(1, 900)], 2),
            (&[(1, 900), (2, 1800)], 1), // The pair took twice as long, so there is no fixed cost.
            (&[(2, 1800), (1, 500)], 1), // A second try would take an election timeout.
            (&[(2, 1800), (1, 499)], 2),
        ];
        for (batches, room) in table {
            let mut member = Member::new(0);
            batches.iter().for_each(|&(commands, wait)| member.write(commands, wait));
            assert_eq!(member.window.room(), room, "{batches:?}");
        }
    }

    #[test]
    fn a_window_of_two_sends_its_commands_together() {
        // The size, and the room while one command is in flight.
        for (size, room) in [(2, 0), (3, 2)] {
            let mut member = Member::new(0);
            member.write(size, 200);
            member.window.on_sent(1);
            assert_eq!(member.window.room(), room, "a window of {size}");
        }
    }

    #[test]
    fn one_window_is_sent_in_each_period_of_a_round_trip() {
        // The round trip, the time to apply the window of 64, and what is sent at each tick.
        let table = [
            (0, 200, [64, 0, 0, 0, 0, 0]),
            (200, 200, [64, 32, 32, 0, 0, 0]),
            (400, 200, [64, 32, 32, 32, 32, 0]),
            (400, 50, [64, 32, 32, 32, 32, 0]), // A period is at least the target wait,
            (400, 400, [64, 16, 16, 16, 16, 0]), // or else the time to apply a window.
        ];
        for (round_trip, round, sent) in table {
            let mut member = Member::new(round_trip);
            member.write(64, 200);
            assert_eq!(member.window.round_trip(), ms(round_trip));
            assert_eq!(member.send_without_commits(round), sent, "{round_trip}, {round}");
        }
    }

    #[test]
    fn a_window_of_one_spreads_slow_commands_over_the_round_trip() {
        // The time of a command, and what is sent at each tick.
        for (round, sent) in [(300, [1, 0, 1, 0, 0, 1]), (700, [1, 0, 0, 0, 1, 0])] {
            let mut member = Member::new(1000);
            member.write(2, 2000);
            member.write(1, 1000);
            assert_eq!(member.send_without_commits(round), sent, "commands of {round}");
        }
    }

    #[test]
    fn a_tick_without_commands_forgets_the_round_trip() {
        for (ticks, round_trip) in [(1, 400), (2, 0)] {
            let mut member = Member::new(400);
            member.write(64, 200);
            (0..ticks).for_each(|_| member.tick(0, 0));
            assert_eq!(member.window.round_trip(), ms(round_trip), "after {ticks} ticks");
        }
    }

    #[test]
    fn a_state_machine_that_idles_between_slow_commands_gets_one_more() {
        // The round trip, whether it has idled, and the commands in flight. Each takes 1000.
        let table = [(90, true, 1), (110, true, 2), (490, false, 1), (510, false, 2)];
        for (round_trip, has_idled, in_flight) in table {
            let mut member = Member::new(round_trip);
            member.write(2, 2000);
            member.write(1, 1000);
            member.window.set_idled(has_idled);
            let sent: usize = member.send_without_commits::<30>(1000).iter().sum();
            assert_eq!(sent, in_flight, "round trip {round_trip}, idled: {has_idled}");
        }
    }

    #[test]
    fn applied_commands_make_no_room_if_the_majority_waits_over_a_tick_longer() {
        // This member's round, the majority's wait, and whether a second window may follow at once.
        for (round, majority_wait, has_room) in
            [(100, 200, true), (100, 201, false), (300, 400, true)]
        {
            let mut member = Member::new(0);
            member.tick(round, majority_wait);
            member.write(member.window.room(), 200);
            assert_eq!(member.window.room() > 0, has_room, "{round} here, {majority_wait} there");
        }
    }

    #[test]
    fn a_throttled_window_is_resized_and_freed_after_each_wait_of_the_majority() {
        // The round trip, the majority's wait, and what is sent at each tick.
        let table = [
            (0, 200, [64, 0, 64, 0, 64, 0, 64, 0, 64, 0, 64]),
            (0, 600, [32, 0, 0, 0, 0, 0, 16, 0, 0, 0, 0]), // It scales as for a wait of 400.
            (0, 240, [59, 0, 54, 0, 50, 0, 46, 0, 42, 0, 39]), // The wait ends at the nearest tick,
            (0, 260, [56, 0, 0, 49, 0, 0, 43, 0, 0, 38, 0]),
            (0, 3000, [8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]), // and after an election timeout at most.
            // It grows again only after a round trip and a wait, and is freed once per target wait.
            (400, 120, [80, 0, 80, 0, 80, 0, 100, 0, 100, 0, 100]),
        ];
        for (round_trip, majority_wait, sent) in table {
            let mut member = Member::new(round_trip);
            member.write(64, 200);
            let waits = [majority_wait; 11];
            assert_eq!(
                member.write_ahead_of_majority(waits),
                sent,
                "{round_trip}, {majority_wait}"
            );
        }
    }

    #[test]
    fn a_throttled_window_is_scaled_from_its_use() {
        // The commands that have made the majority wait 600, and the room afterwards.
        for (used, room) in [(64, 32), (10, 5)] {
            let mut member = Member::new(0);
            member.write(used, 1);
            member.tick(0, 600);
            assert_eq!(member.window.room(), room, "{used} used");
        }
    }

    #[test]
    fn a_throttle_that_holds_nothing_back_ends_once_the_majority_is_within_a_tick() {
        // The majority's wait at the second tick, and whether a second window may follow at once.
        for (majority_wait, has_room) in [(100, true), (101, false)] {
            let mut member = Member::new(0);
            member.tick(0, 200);
            member.tick(0, majority_wait);
            member.write(member.window.room(), 200);
            assert_eq!(member.window.room() > 0, has_room, "a wait of {majority_wait}");
        }
    }

    #[test]
    fn a_throttle_that_holds_commands_back_ends_only_when_the_majority_waits_no_longer() {
        // The majority's wait at each tick, and what is sent then. This member does not wait.
        let table = [([200, 50, 50], [64, 0, 96]), ([200, 0, 0], [64, 32, 32])];
        for (waits, sent) in table {
            let mut member = Member::new(200);
            member.write(64, 200);
            assert_eq!(member.write_ahead_of_majority(waits), sent, "{waits:?}");
        }
    }
}

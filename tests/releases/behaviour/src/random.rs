//! The source of every choice, so that a seed gives the same calls on every machine.

/// SplitMix64.
pub struct Random(pub u64);

impl Random {
    pub fn number(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.number() % bound
    }

    pub fn one_in(&mut self, times: u64) -> bool {
        self.below(times) == 0
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize].clone()
    }

    /// One of the marks or a neighbour of one; now and then a limit of the type.
    pub fn near(&mut self, marks: &[u64]) -> u64 {
        if self.one_in(25) {
            return self.pick(&[0, 1, i64::MAX as u64, 1 << 63, u64::MAX - 1, u64::MAX]);
        }
        self.pick(marks).saturating_add_signed(self.pick(&[-2, -1, 0, 0, 0, 1, 2]))
    }
}

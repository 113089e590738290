//! Helper methods on the random number generator, for choosing test inputs.

use fastrand::Rng;

pub trait Choices {
    fn one_in(&mut self, times: u64) -> bool;

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T;

    /// A random value at or next to one of the boundary values in `marks`, or occasionally a limit
    /// of `u64`.
    fn near(&mut self, marks: &[u64]) -> u64;
}

impl Choices for Rng {
    fn one_in(&mut self, times: u64) -> bool {
        self.u64(..times) == 0
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        self.choice(choices).expect("the list of choices must not be empty").clone()
    }

    fn near(&mut self, marks: &[u64]) -> u64 {
        if self.one_in(25) {
            return self.pick(&[0, 1, i64::MAX as u64, 1 << 63, u64::MAX - 1, u64::MAX]);
        }
        self.pick(marks).saturating_add_signed(self.pick(&[-2, -1, 0, 0, 0, 1, 2]))
    }
}

//! The choices that identify one run, and the step from one run to the next.

use std::fmt;

#[derive(Clone, Copy, Default)]
struct Choice {
    taken: usize,
    /// The number of alternatives; `None` in an order that was read from text.
    count: Option<usize>,
}

/// The choices of a run. A run first repeats the recorded choices, and then takes alternative 0.
#[derive(Default)]
pub(crate) struct Order {
    choices: Vec<Choice>,
    /// How many choices the current run has made.
    made: usize,
}

impl Order {
    /// Reads the text that `Display` writes.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut choices = Vec::new();
        for part in text.split_terminator(',') {
            let (place, taken) = part.split_once(':')?;
            choices.resize(place.parse().ok()?, Choice::default());
            choices.push(Choice { taken: taken.parse().ok()?, count: None });
        }
        Some(Self { choices, made: 0 })
    }

    pub(crate) fn choose<T: Copy>(&mut self, alternatives: &[T]) -> T {
        if self.made == self.choices.len() {
            self.choices.push(Choice::default());
        }
        let choice = &mut self.choices[self.made];
        self.made += 1;
        let count = *choice.count.get_or_insert(alternatives.len());
        assert_eq!(count, alternatives.len(), "the same choices have led to another run");
        *alternatives.get(choice.taken).expect("this order belongs to another bound or engine")
    }

    pub(crate) const fn rewind(&mut self) {
        self.made = 0;
    }

    /// Moves to the next run, depth first. Returns `false` if no run is left.
    pub(crate) fn advance(&mut self) -> bool {
        assert_eq!(self.made, self.choices.len(), "the same choices have led to a shorter run");
        self.rewind();
        while let Some(last) = self.choices.last_mut() {
            last.taken += 1;
            if Some(last.taken) < last.count {
                return true;
            }
            self.choices.pop();
        }
        false
    }
}

impl fmt::Display for Order {
    /// Writes `place:alternative` for each choice that did not take alternative 0.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let others = self.choices.iter().enumerate().filter(|(_, choice)| choice.taken > 0);
        let parts = others.map(|(place, choice)| format!("{place}:{}", choice.taken));
        f.write_str(&parts.collect::<Vec<_>>().join(","))
    }
}

#[test]
fn advancing_visits_each_leaf_of_an_uneven_tree_once() {
    let run = |order: &mut Order| match order.choose(&[1, 2, 3]) {
        2 => order.choose(&[20, 21]),
        leaf => leaf,
    };
    let (mut order, mut leaves) = (Order::default(), Vec::new());
    loop {
        let leaf = run(&mut order);
        assert_eq!(run(&mut Order::parse(&order.to_string()).unwrap()), leaf);
        leaves.push(leaf);
        if !order.advance() {
            break;
        }
    }
    assert_eq!(leaves, [1, 20, 21, 3]);
}

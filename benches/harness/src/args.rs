//! The command line: a workload, then `name=value` pairs.

/// The command-line arguments of a benchmark program.
pub struct Args {
    workload: String,
    pairs: Vec<(String, String)>,
}

impl Args {
    /// Parses the arguments of this process.
    ///
    /// # Panics
    /// Panics if the arguments are not of the form `WORKLOAD name=value…`.
    #[must_use]
    pub fn of_process() -> Self {
        let mut given = std::env::args().skip(1);
        let workload = given.next().expect("the first argument must be the workload name");
        let pair = |arg: String| {
            let (name, value) =
                arg.split_once('=').expect("arguments after the workload must be name=value");
            (name.to_owned(), value.to_owned())
        };
        Self { workload, pairs: given.map(pair).collect() }
    }

    pub(crate) fn workload(&self) -> &str {
        &self.workload
    }

    /// The value of the argument `name`, or `otherwise` if the argument is absent.
    #[must_use]
    pub fn text<'a>(&'a self, name: &str, otherwise: &'a str) -> &'a str {
        self.pairs.iter().find(|(n, _)| n == name).map_or(otherwise, |(_, value)| value)
    }

    /// The numeric value of the argument `name`, or `otherwise` if the argument is absent.
    ///
    /// # Panics
    /// Panics if the argument's value is not a number.
    #[must_use]
    pub fn number(&self, name: &str, otherwise: u64) -> u64 {
        match self.text(name, "") {
            "" => otherwise,
            text => text.parse().expect("a number"),
        }
    }
}

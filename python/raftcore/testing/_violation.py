"""The exception that SimCluster raises for a failed invariant check."""


class Violation(AssertionError):
    """An invariant check failed. The attribute `check` holds the name of the check, which is the
    same as in the Rust core's simulator."""

    def __init__(self, check: str, detail: str) -> None:
        super().__init__(check, detail)
        self.check = check
        self.detail = detail

    def __str__(self) -> str:
        return f"{self.check}: {self.detail}"

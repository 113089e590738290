"""Lists the test suites ("parts"), with the commands of each and the make target that runs them.
tests/README.md explains what each suite checks.

Each part (test suite) is named after its folder, except `build`, `check` and `rust`, which cover
the whole repository. tools/test.py runs the parts.
"""

from dataclasses import dataclass
from enum import Enum
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


class Level(Enum):
    """The level of a test command, which decides the make target that runs it. All levels except
    SOAK use fixed seeds."""

    DEMO = "make demo"
    QUICK = "make test"
    CI = ".ci/run, after make test"
    LONG = "make test-long"
    SOAK = "make soak"


@dataclass(frozen=True)
class Part:
    """The test suite of one folder. For each test level, it has shell commands that run in order
    until one fails."""

    name: str
    demo: str = ""
    """Commands that `make demo` already runs, so they run only if the suite is named."""
    quick: str = ""
    ci: str = ""
    long: str = ""
    soak: str = ""
    """The soak test commands. They start from the seed $SEED, and run for about $DURATION
    seconds."""
    after: tuple[str, ...] = ()
    """The other test suites whose build output this suite needs. They run first, even if only this
    suite is selected."""
    waits: bool = False
    """Whether the test suite mostly waits for other processes, and so does not need a whole CPU
    core."""

    def commands(self, levels: set[Level]) -> list[str]:
        texts = zip(Level, (self.demo, self.quick, self.ci, self.long, self.soak), strict=True)
        lines = (line for level, text in texts if level in levels for line in text.splitlines())
        return [line.strip() for line in lines if line.strip()]


BUILD = ("build",)
PYTHON = "target/python-env/bin/python"
DEMO = ("python3 examples/core/demo/demo.py --binary target/kv-c/kv-c --binary target/kv-go/kv-go "
        f"--binary '{PYTHON} examples/core/kv-python/main.py'")
SIM = "cargo run --profile sim --locked --quiet -p raft-sim --bin sim --"
# Without `-p`, the dependencies have the features of the whole workspace, and are already compiled.
SIM_DEBUG = "cargo run --locked --quiet --bin sim --"
SIM_RELEASE = "cargo run --release --locked --quiet --bin sim --"
HASHES = "--seeds 1..25 --length 10 --hashes"
EXPLORE = "cargo run --profile sim --locked --quiet -p raft-sim --bin explore --"
HOST_TEST = "cargo test --profile sim --locked -p raftcore-host --test"
HOST_SIM = f"{HOST_TEST} sim"
HOST_EXPLORE = f"{HOST_TEST} explore -- --nocapture"
LOG_SOAK = ("cargo test --profile sim --locked -p raftcore-log --test it -- "
            "--ignored soak --nocapture")
C_LIBRARY = "make --silent lib-for-c"
# Parts of these tests need the unoptimised library, so valgrind runs them on both libraries.
C_TESTS_OF_DEBUG_BUILD = "host_misuse process"
BENCH_LINTS = ("cargo clippy --manifest-path benches/Cargo.toml --target-dir target/bench "
               "-p bench-harness -p bench-raftcore -p bench-floor --release --locked "
               "--quiet -- -D warnings")
RUST_EXAMPLES = "\n".join(
    f"cargo run --locked --quiet --example {path.stem}"
    for folder in ("raft-core", "raft-log")
    for path in sorted((ROOT / folder / "examples").glob("*.rs")))

# `make test` skips the Rust tests whose names contain one of these texts, and the rest of .ci/run
# runs exactly those.
SLOW_TESTS = ["interruptions::", "sites::", "soak::", "space::a_disk_of_the_documented"]
# .ci/run has this test optimised, in the part raft-host/tests/sim. Unoptimised, it also checks the
# core's invariants, but takes minutes.
LONG_TEST = "the_same_seed_reproduces_the_same_simulation_run"
RUST_TESTS = "cargo test --workspace --exclude raft-sim --locked --no-fail-fast"
# raftcore-interop-host has no tests. It gives the dependencies the features that they have above.
# The part raft-sim plays the scenarios.
SIM_TESTS = ("cargo test -p raft-sim -p raftcore-interop-host --locked --no-fail-fast -- "
             "--skip our_own_scenarios_pass")

# The longest test suites come first, so that no long suite runs alone at the end.
PARTS = [
    Part("build", quick=f"""
        make --silent queues kv-c kv-go member
        tools/python-env
        {PYTHON} -m compileall -q examples/core/kv-python"""),
    Part("rust",
         quick=f"{RUST_TESTS} -- --skip {' --skip '.join([*SLOW_TESTS, LONG_TEST])}",
         ci=f"""
        {RUST_TESTS} --tests -- {' '.join(SLOW_TESTS)}
        {SIM_TESTS}
        {RUST_EXAMPLES}""",
         long=f"{RUST_TESTS} --test sim -- {LONG_TEST}",
         soak=f"env SEED=$SEED SECONDS=$DURATION {LOG_SOAK}"),
    Part("tests/sanitize", long="tests/sanitize/run"),
    Part("tests/packages/dist", long="tests/packages/dist/run", after=BUILD),
    Part("python", quick="python/check quick", ci="""
        python/check slow
        python/check types""", long="""
        python/check pytest
        python/check wheel""", after=BUILD),
    Part("check", quick="tools/tidy.py", ci="make --silent --old-file=tidy check"),
    Part("raft-sim", quick=f"""
        {SIM_DEBUG} --seeds 1..101 --jobs 1 --summary
        make --silent conformance""",
         ci=f"{SIM} --seeds 101..3001 --jobs 1 --summary", long=f"""
        {SIM_DEBUG} {HASHES} > target/sim-debug.txt
        {SIM_RELEASE} {HASHES} > target/sim-release.txt
        test -s target/sim-debug.txt
        cmp target/sim-debug.txt target/sim-release.txt
        {SIM} --schedules target/schedules
        for f in target/schedules/*.txt; do {SIM_DEBUG} --replay $f || exit 1; done
        {EXPLORE} --proposals 1
        {EXPLORE} --proposals 0 --crashes 1""",
         soak=f"{SIM} --from $SEED --seconds $DURATION --jobs 0 --keep-going --summary"),
    Part("bindings/go", quick="bindings/go/run quick", ci="""
        bindings/go/run rest
        bindings/go/run race""", long="""
        bindings/go/run static
        bindings/go/run sanitizers""", after=BUILD),
    Part("tests/peers/replace", ci="tests/peers/replace/run compare",
         long="tests/peers/replace/run", after=BUILD),
    Part("raft-host/tests/sim", ci=f"HOST_SIM_EVENTS=31000000 {HOST_SIM}",
         soak=f"HOST_SIM_FIRST=$SEED HOST_SIM_SECONDS=$DURATION {HOST_SIM}"),
    Part("raft-host/tests/explore", ci=HOST_EXPLORE,
         soak=f"HOST_EXPLORE_SECONDS=$DURATION {HOST_EXPLORE}"),
    Part("fuzz", ci="fuzz/run corpus", soak="SEED=$SEED fuzz/run $((DURATION / 7 + 1))"),
    Part("raft-ffi/tests/c", quick=f"""
        {C_LIBRARY}
        NO_VALGRIND=1 KINDS=shared raft-ffi/tests/c/run""", ci=f"""
        {C_LIBRARY}
        NO_VALGRIND=1 LINKS=static raft-ffi/tests/c/run
        ONLY_VALGRIND=1 raft-ffi/tests/c/run target/debug {C_TESTS_OF_DEBUG_BUILD}""", long=f"""
        {C_LIBRARY}
        ONLY_VALGRIND=1 raft-ffi/tests/c/run target/release""", waits=True),
    Part("raft-ffi/tests/cpp", ci=f"""
        {C_LIBRARY}
        ONLY=ci raft-ffi/tests/cpp/run""", long=f"""
        {C_LIBRARY}
        ONLY=long raft-ffi/tests/cpp/run target/release"""),
    Part("benches", ci=f"""
        {BENCH_LINTS}
        cargo update --workspace --locked --quiet --manifest-path benches/log/Cargo.toml
        benches/test_bench.py
        benches/test_publish.py
        benches/host/test_host.py
        benches/host/test_large_state.py
        test -z "$(gofmt -l benches/host/go)"
        """, long="""
        benches/bench.py --smoke --only raftcore,raftcore-c
        make --silent bench-check""", after=BUILD),
    Part("tests/releases/abi", ci=f"""
        tests/releases/abi/run
        {RUST_TESTS} --quiet --test abi -- --ignored""",
         long="tests/releases/abi/run", after=BUILD),
    Part("tests/peers/etcd", ci="tests/peers/etcd/run"),
    Part("tests/peers/raft-rs", long="tests/peers/raft-rs/run",
         soak="tests/peers/raft-rs/run --seconds $DURATION --from $SEED"),
    Part("tests/peers/ported", long="tests/peers/ported/run", after=BUILD),
    Part("tests/packages/install", long="tests/packages/install/run", after=BUILD),
    Part("tests/guide", ci="""
        tests/guide/run
        tests/guide/tutorial.py""", long="tests/guide/run", after=BUILD),
    Part("tests/mutants", quick="tests/mutants/run --check"),

    Part("tests/host/examples", ci="tests/host/examples/run", long="""
        tests/host/examples/run rocksdb
        SANITIZE=1 tests/host/examples/run rocksdb""", after=BUILD, waits=True),
    Part("tests/services/requests", quick="tests/services/requests/run c",
         ci="tests/services/requests/run go python", long="tests/services/requests/run growth",
         after=BUILD, waits=True),
    Part("tests/services/linearizability", ci="tests/services/linearizability/run",
         soak="tests/services/linearizability/run -seed $SEED -for ${DURATION}s",
         after=BUILD, waits=True),
    Part("tests/host/linearizability", ci="tests/host/linearizability/run",
         soak="tests/host/linearizability/run -seed $SEED -for ${DURATION}s", waits=True),
    Part("tests/releases/upgrade", ci="tests/releases/upgrade/run", after=BUILD, waits=True),
    Part("raft-ffi/tests/c/guarding", ci="raft-ffi/tests/c/guarding/run", waits=True),
    Part("tests/host/languages", ci="tests/host/languages/run",
         long="tests/host/languages/run", after=BUILD, waits=True),
    Part("tests/host/operations", ci="tests/host/operations/run", after=BUILD, waits=True),
    Part("examples/core/demo", demo=f"{DEMO} --seed 1", quick=f"{DEMO} --seed 1 --kills 5",
         long=f"{DEMO} --seed 1 --kills 5",
         soak=f"{DEMO} --seed $SEED --kills $((DURATION / 3 + 1))", after=BUILD, waits=True),
    Part("tests/services/member", quick="tests/services/member/run", after=BUILD, waits=True),
    Part("tests/services/page", long="tests/services/page/run", after=BUILD, waits=True),
]

"""The parts of `make test` and `make test-all`: what each runs, and what must be built before it.

CONTRIBUTING.md explains the parts; tools/test.py runs them.
"""

from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
KV_C = "target/kv-c/kv-c"
KV_GO = "target/kv-go/kv-go"
PYTHON = "target/python-env/bin/python"
KV_PYTHON = f"{PYTHON} examples/core/kv-python/main.py"
BAD_INPUT = "python3 tests/services/requests/bad_input.py"
DEMO = f"python3 examples/core/demo/demo.py --binary {KV_C} --binary {KV_GO} --binary '{KV_PYTHON}'"
SIM = "cargo run --release --locked --quiet -p raft-sim --bin sim --"
SIM_DEBUG = SIM.replace("--release ", "")
# The same hashes in every build: of some seeds, and of the recorded schedules (which `rust`
# replays in debug).
HASHES = "--seeds 1..25 --length 10 --hashes"
EXPLORE = "cargo run --release --locked --quiet -p raft-sim --bin explore --"
BENCH_LINTS = ("cargo clippy --manifest-path benches/Cargo.toml --target-dir target/bench "
               "-p bench-harness -p bench-raftcore -p bench-floor --release --locked "
               "--quiet -- -D warnings")
KILLS = "python3 examples/host/kills.py"
QUEUES = f"target/queues/queue-c -- target/queues/queue-go -- {PYTHON} examples/host/job_queue.py"
CERTIFICATES = "target/queues/certificates"
TLS_FILES = " ".join(f"{CERTIFICATES}/{name}" for name in ("authority.pem", "host.pem", "host.key"))
# The job queues have fixed ports.
ALONE = "unshare --map-root-user --net sh -c 'ip link set lo up && exec \"$@\"' -"
EXAMPLES = [path.stem for folder in ("raft-core", "raft-log")
            for path in sorted((ROOT / folder / "examples").glob("*.rs"))]


class Load(Enum):
    """How a part uses the processor."""

    BUSY = auto()
    """It takes a core, and lets the other kinds go first."""
    TIMED = auto()
    """It takes a core for a fixed time: with less than a whole one it would test less."""
    WAITING = auto()
    """It mostly waits for running services. One such part runs beside those that take the cores."""


@dataclass(frozen=True)
class Part:
    """Commands that are run one after the other, until one fails."""

    name: str
    minutes: int
    """After so long it is stopped, and has failed."""
    commands: tuple[str, ...]
    after: tuple[str, ...] = ()
    """Parts that build what this one uses. They run first, also when only this one is asked for."""
    is_quick: bool = False
    """Whether `make test` runs it. `make test-all` runs every part."""
    load: Load = Load.BUSY


def part(name: str, minutes: int, *commands: str, after: str = "", quick: bool = False,
         load: Load = Load.BUSY) -> Part:
    return Part(name, minutes, commands, tuple(after.split()), quick, load)


# With `--workspace`, dependencies have the same features in every part, and are compiled once.
# store-axum turns on the optional features of the host. Release builds leave it out, and so share
# the host with the C library.
# The longest come first, so that none is left over at the end; the timed ones run side by side.
PARTS = [
    part("build", 30, "make --silent lib queues kv-c kv-go member", "tools/python-env",
         f"{PYTHON} -m compileall -q examples/core/kv-python", quick=True),
    part("rust", 40, "cargo test --workspace --locked --no-fail-fast", quick=True),
    part("python", 20, "python/check pytest", after="build", quick=True),
    part("service", 20, f"KV_BINARY=$PWD/{KV_C} {BAD_INPUT}", after="build", quick=True,
         load=Load.WAITING),
    part("check", 20, "make --silent check", quick=True),
    # The same seeds in each run, so that a failure belongs to the change. `sim-long` has new ones.
    part("sim", 20, f"{SIM} --seconds 60 --from 1 --jobs 1 --summary", quick=True, load=Load.TIMED),
    part("go", 30, "bindings/go/run quick", after="build", quick=True),
    part("c-api", 30, "cargo build --locked --quiet -p raftcore-ffi",
         "NO_VALGRIND=1 raft-ffi/tests/c/run", quick=True, load=Load.WAITING),
    part("demo", 20, DEMO, after="build", quick=True, load=Load.WAITING),
    part("member", 10, "tests/services/member/run", after="build", quick=True, load=Load.WAITING),
    part("conformance", 20, "make --silent conformance", after="rust", quick=True),
    part("snippets", 20, "tests/guide/run", after="build rust", quick=True),
    part("mutants", 5, "tests/mutants/run --check", quick=True),

    part("sim-long", 30, f"{SIM_DEBUG} {HASHES} > target/sim-debug.txt",
         f"{SIM} {HASHES} > target/sim-release.txt",
         "test -s target/sim-debug.txt", "cmp target/sim-debug.txt target/sim-release.txt",
         f"for f in raft-sim/tests/schedules/*.txt; do {SIM} --replay $f || exit 1; done",
         f"{SIM} --seconds 300 --jobs 1 --summary", load=Load.TIMED),
    part("fuzz", 20, "fuzz/run 12", load=Load.TIMED),
    part("raft-rs", 20, "tests/peers/raft-rs/run", load=Load.TIMED),
    part("sanitize", 30, "tests/sanitize/run"),
    part("linearizability", 20, "tests/services/linearizability/run planted",
         "tests/services/linearizability/run",
         after="build", load=Load.WAITING),
    part("kills", 20, f"{DEMO} --kills 5", after="build", load=Load.WAITING),
    part("kv-go", 20, f"KV_BINARY=$PWD/{KV_GO} {BAD_INPUT}", after="build", load=Load.WAITING),
    # It starts hundreds of times, and aiohttp would load the system's certificates each time.
    part("kv-python", 20, f"SSL_CERT_FILE=/dev/null KV_BINARY='{KV_PYTHON}' {BAD_INPUT}",
         after="build", load=Load.WAITING),
    part("page", 20, "tests/services/page/run", after="build", load=Load.WAITING),
    part("host-faults", 20,
         "cargo build --locked --quiet --workspace --example queue --example shards "
         "--bin store-axum", f"{ALONE} tests/host/examples/stores.py",
         "make --silent --old-file=lib queue-cpp", f"{ALONE} tests/host/examples/queues.py",
         f"{ALONE} {KILLS} --rounds 10 target/debug/examples/queue",
         f"{ALONE} {KILLS} --rounds 5 {QUEUES}",
         f"python3 raft-ffi/tests/c/certificates.py {CERTIFICATES}",
         f"{ALONE} {KILLS} --rounds 10 --tls {TLS_FILES} {QUEUES}",
         "tests/host/examples/python_services.py",
         "tests/host/linearizability/run", after="build", load=Load.WAITING),
    part("operations", 20, "tests/host/operations/run", load=Load.WAITING),
    part("growth", 30, *(f"KV_BINARY={service} python3 tests/services/requests/growth.py"
                         for service in (f"$PWD/{KV_C}", f"$PWD/{KV_GO}", f"'{KV_PYTHON}'")),
         after="build", load=Load.WAITING),
    part("dist", 30, *(f"tests/packages/dist/{what}"
                       for what in ("c", "cmake", "go", "crates", "commands")),
         after="build"),
    part("go-sanitizers", 30, "bindings/go/run sanitizers", "tests/peers/ported/run",
         after="build"),
    part("go-replace", 30, "tests/peers/replace/run", after="build"),
    part("python-types", 20, "python/check types", after="build"),
    part("host", 20,
         "HOST_SIM_EVENTS=50000000 cargo test --release --locked --workspace "
         "--exclude store-axum --test sim"),
    part("cpp-api", 30, "cargo build --locked --quiet -p raftcore-ffi", "raft-ffi/tests/cpp/run"),
    part("bench", 20, BENCH_LINTS, "benches/test_bench.py", "benches/host/test_goals.py",
         'test -z "$(gofmt -l benches/host/go)"',
         "benches/bench.py --smoke --only raftcore,raftcore-c", "make --silent bench-check"),
    part("explore", 20, f"{EXPLORE} --proposals 1", f"{EXPLORE} --proposals 0 --crashes 1"),
    part("compat", 20, "tests/releases/upgrade/run", after="build", load=Load.WAITING),
    part("scenarios", 20, "tests/host/languages/run", after="build", load=Load.WAITING),
    part("regression", 20, "tests/releases/behaviour/run"),
    part("api", 20, "tests/releases/api/run python go", after="build"),
    part("interop", 30, "tests/peers/etcd/run"),
    part("guarding", 30, "raft-ffi/tests/c/guarding/run", load=Load.WAITING),
    part("c-memory", 30, "cargo build --locked --quiet -p raftcore-ffi",
         "ONLY_VALGRIND=1 raft-ffi/tests/c/run"),
    part("abi", 20, "tests/releases/abi/run",
         "cargo test --locked --quiet -p raftcore-ffi --test abi -- --ignored", after="build"),
    part("install", 10, "tests/packages/install/run", after="build"),
    part("examples", 10, *(f"cargo run --locked --quiet --example {name}" for name in EXAMPLES)),
]

LONG = ("sim-long", "explore", "raft-rs", "sanitize", "go-sanitizers", "dist")
"""The parts that `.ci/run` leaves out to stay within 50 minutes. `make test-long` runs them."""

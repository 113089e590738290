"""The benchmark workloads, with the command-line arguments that each passes to the benchmark
programs."""

from dataclasses import dataclass

# The unit of a figure, by the prefix of its name.
UNITS = [("writes_per_s", "1/s"), ("reads_per_s", "1/s"), ("write_p", "µs"), ("read_p", "µs"),
         ("cpu_us", "µs"), ("cpu_ns", "ns"), ("wall_ns", "ns"), ("rss_bytes", "bytes"),
         ("allocs", "1"),
         ("alloc_bytes", "bytes"), ("wall_mib", "MiB/s"), ("wire_bytes", "bytes"),
         ("messages", "1"), ("copied_bytes", "1"), ("in_place", "1"), ("check_sum", "1")]


@dataclass(frozen=True)
class Workload:
    name: str
    title: str
    command: str
    metric: str  # the metric that the result tables show
    variants: tuple  # strings of name=value arguments, which also label the report's rows
    fixed: str = ""  # arguments that are passed with every variant
    rounds: int = 3
    base: str = "raftcore"  # the contender by whose results the others' are divided


def unit(metric):
    return next((unit for start, unit in UNITS if metric.startswith(start)), "1")


def growth(metric="cpu_ns_per_entry"):
    """Yields the scaling workloads (W9), each of which varies one parameter. Most use a batch size
    of 8, to avoid measuring the same case as the commit workload W1."""
    def one(what, title, variants, fixed):
        return Workload(f"W9-{what}", title, "commit", metric, variants, fixed)
    yield one("log", "W9 a log that is never compacted",
              tuple(f"entries={n}" for n in (1_000, 10_000, 100_000, 1_000_000)),
              "batch=8 compact=0")
    yield one("cluster", "W9 members of the group",
              tuple(f"voters={n}" for n in (1, 3, 5, 7, 9)), "batch=8 entries=50000")
    yield one("payload", "W9 payload in bytes",
              tuple(f"payload={n}" for n in (16, 128, 1024, 8192, 65536)),
              "batch=8 entries=20000 compact=512")
    yield one("window", "W9 appends in flight, of 4 KiB, 256 entries a batch",
              tuple(f"inflight={n}" for n in (1, 4, 16, 64, 256)),
              "batch=256 max_message=4096 entries=50000")
    yield one("loss", "W9 messages lost, in percent",
              tuple(f"loss={n}" for n in (0, 1, 5, 20)), "batch=8 compact=0 entries=50000")


CLIENTS = (1, 16, 256)
SERVICE_METRICS = [f"{metric}_c{clients}"
                   for metric in ("writes_per_s", "write_p50_us", "write_p99_us",
                                  "cpu_us_per_write", "reads_per_s", "read_p50_us",
                                  "read_p99_us", "cpu_us_per_read")
                   for clients in CLIENTS]


ENTRIES = "entries=100000"
BATCHES = ("batch=1", "batch=16", "batch=256")
LARGE = "payload=65536 entries=4000 compact=16"
WORKLOADS = [
    Workload("W1", "W1 commit pipeline, three members, 128 bytes", "commit", "cpu_ns_per_entry",
             (*BATCHES, "batch=16 mode=each", "batch=256 mode=each", "batch=16 compact=0"),
             ENTRIES, rounds=5),
    Workload("W2", "W2 the same, encoded", "commit", "cpu_ns_per_entry", BATCHES,
             f"encoded=1 {ENTRIES}", rounds=5),
    Workload("W3", "W3 ten thousand idle groups", "idle", "cpu_ns_per_cold_tick",
             ("groups=10000",)),
    Workload("W4", "W4 one member", "commit", "cpu_ns_per_entry", ("batch=1",),
             f"voters=1 {ENTRIES}", rounds=5),
    Workload("W5", "W5 large entries, encoded", "large", "cpu_ns_per_kib",
             tuple(f"payload={n}" for n in (65_536, 1_048_576, 4_194_304)), "encoded=1"),
    Workload("W8", "W8 linearizable reads", "reads", "cpu_ns_per_read",
             (*BATCHES, "batch=1 lease=1")),
    *growth(),
    Workload("W10", "W10 Go with its own storage: RawNode", "commit", "cpu_ns_per_entry",
             ("batch=1", "batch=256", "batch=1 async=1", "batch=256 async=1", LARGE,
              f"{LARGE} async=1"), "entries=50000", rounds=5, base="etcd-raft"),
    Workload("W11", "W11 Go with its own storage: Node", "nodes", "cpu_ns_per_entry",
             ("writers=1", "writers=1 burst=256", "writers=256"), "entries=20480", rounds=5,
             base="etcd-raft"),
    Workload("W7", "W7 three nodes of a service", "services", "writes_per_s", ("store=disk",),
             "seconds=1"),
]
# For these workloads the table shows several metrics of one variant, side by side.
METRICS = {"W3": ["rss_bytes_per_node", "cpu_ns_per_hot_tick", "cpu_ns_per_cold_tick",
                  "cpu_ns_per_heartbeat_round"],
           "W7": SERVICE_METRICS}

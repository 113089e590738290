# Each recipe runs a tool that you can also run directly. `make help` lists the targets.
.DEFAULT_GOAL := help
.PHONY: $(shell grep -oE '^[a-z][a-z-]*:' Makefile | tr -d :)

KV_C := target/kv-c/kv-c
KV_GO := target/kv-go/kv-go
QUEUE_C := target/queues/queue-c
QUEUE_GO := target/queues/queue-go
BENCH_host := benches/host/run
BENCH_groups := benches/host/groups
BENCH_log := benches/log/run
export PYTHONDONTWRITEBYTECODE := 1
export PREFIX LIBDIR MANDIR DESTDIR

# `make help` lists the targets whose description follows ##, `make help-all` also those with ###.
list = awk -F ':.* $(1) ' '/^[a-z-]+:.* $(1) / { printf "  make %-15s %s\n", $$1, $$2 }' Makefile

help:
	@$(call list,##)
	@printf '\nOther targets; `make help-all` describes them:\n'
	@awk -F : '/^[a-z-]+:.* ### / { print $$1 }' Makefile | xargs | fold -sw 90 | sed 's/^/  /'

help-all:
	@$(call list,##)
	@printf '\nOther targets:\n'
	@$(call list,###)

# Each step of `make demo` builds only the programs that it runs. The durations that the steps print
# are for a first build on two cores.
STEP := @printf '\n== %s\n'
# Runs make without rebuilding the C library, which the first step of `make demo` has already built.
AFTER_LIB := $(MAKE) --silent --no-print-directory --old-file=lib

demo: ## groups in C, Go and Python live through kills and more; KEEP=1 leaves one up
	@tools/setup demo
	$(STEP) "1/7 Building the C library and a job queue in C: about 2 minutes the first time"
	@$(MAKE) --silent --no-print-directory queue-c
	$(STEP) "2/7 Running three members in C, and killing them while they work: about 10 seconds"
	python3 examples/host/kills.py --rounds 3 $(QUEUE_C)
	$(STEP) "3/7 Building the job queue in Go: about half a minute the first time"
	@$(AFTER_LIB) queue-go
	$(STEP) "4/7 Building the Python package and its tools: about 3 minutes the first time"
	@tools/python-env
	$(STEP) "5/7 Running one group with members in C, Go and Python: about 10 seconds"
	python3 examples/host/kills.py --rounds 3 $(QUEUE_C) -- $(QUEUE_GO) \
		-- target/python-env/bin/python examples/host/job_queue.py
	$(STEP) "6/7 Building the key-value services in C and Go: about a minute the first time"
	@$(AFTER_LIB) kv-c kv-go
	$(STEP) "7/7 Running the key-value services under faults: about half a minute"
	python3 examples/core/demo/demo.py --plot target/demo/demo.svg --binary $(KV_C) \
		--binary $(KV_GO) --binary "target/python-env/bin/python examples/core/kv-python/main.py" \
		$(if $(KEEP),--keep)

queues: queue-c queue-go ### build the job queues on the host in C and Go, as target/queues/queue-*

queue-c: lib ### build the job queue in C
	@mkdir -p target/queues
	cc -O2 -Iinclude examples/host/queue.c target/release/libraftcore.a -lpthread -ldl -lm \
		-o $(QUEUE_C)

queue-cpp: lib ### build the job queue in C++
	@mkdir -p target/queues
	c++ -std=c++17 -Iinclude examples/host/queue.cpp target/release/libraftcore.a -lpthread -ldl \
		-lm -o target/queues/queue-cpp

queue-go: lib ### build the job queue in Go
	PREFIX=$(CURDIR)/target/go/prefix tools/install
	@rm -f $(QUEUE_GO) # the library may be new, which Go does not notice
	eval "$$(bindings/go/run env)" && cd examples/host/queue-go && \
		go build -tags raftcore_static -o $(CURDIR)/$(QUEUE_GO) .

kv-c: ### build the key-value service in C, as target/kv-c/kv-c
	tools/setup demo
	cargo build --release --locked -p raftcore-ffi
	@rm -f $(KV_C) # the library may be new: link again
	$(MAKE) --silent -C examples/core/kv-c BUILD=../../../target/kv-c \
		RAFTCORE_CFLAGS=-I../../../include \
		RAFTCORE_LIBS="../../../target/release/libraftcore.a -lpthread -ldl -lm"

kv-go: lib ### build the key-value service in Go, as target/kv-go/kv-go
	PREFIX=$(CURDIR)/target/go/prefix tools/install
	@rm -f $(KV_GO) # as above
	eval "$$(bindings/go/run env)" && cd examples/core/kv-go && go vet ./... && \
		go build -tags raftcore_static -o $(CURDIR)/$(KV_GO) .

member: lib ### build the guide's member on the core in C and Go, as target/member/member-*
	@mkdir -p target/member
	cc -std=c99 -O2 -Wall -Wextra -Wpedantic -Werror -Iinclude examples/core/member/member.c \
		target/release/libraftcore.a -lpthread -ldl -lm -o target/member/member-c
	PREFIX=$(CURDIR)/target/go/prefix tools/install
	@rm -f target/member/member-go # as above
	eval "$$(bindings/go/run env)" && cd examples/core/member/go && \
		go build -tags raftcore_static -o $(CURDIR)/target/member/member-go .

lib: ## build the C library, shared and static, and the tool raftcore
	tools/build

install: lib ## install the C library and the tool: PREFIX=/usr/local LIBDIR=PREFIX/lib DESTDIR=
	tools/install

uninstall: ### remove what install put there: the same variables
	tools/install --uninstall

test: ## the main tests, in ten minutes on two cores; PART=name runs a whole part of tests/README.md
	tools/test.py --setup $(PART)

test-all: ## all tests with fixed seeds: about 45 minutes on two cores
	tools/test.py --setup --all

test-long: ### the tests that .ci/run leaves out: see tests/README.md
	tools/test.py --setup --long

test-platforms: ### build and test for Windows, macOS, musl, ARM and others: under 45 minutes
	tools/setup platforms
	tools/platforms/run

test-etcd: lib ### run etcd's server, 3.7 and 3.6, on raftcore under faults: ten minutes
	tools/setup parts
	tests/peers/replace/run etcd

dist: ### everything that a release publishes, in dist: packages for every language
	tools/setup platforms
	tools/dist/run

test-dist: ### install and use what make dist has written, also under emulators
	tests/packages/dist/release
	tests/packages/dist/c dist
	tools/platforms/run --packages

check: ## format, lints and tidy: under a minute
	cargo fmt --all --check
	cargo fmt --all --check --manifest-path benches/Cargo.toml
	cargo clippy --workspace --all-targets --locked --quiet -- -D warnings
	RUSTDOCFLAGS="-D warnings" cargo doc --locked --quiet --no-deps -p raftcore -p raftcore-blocks \
		-p raftcore-log -p raftcore-host -p raft-sim --features raftcore-host/serde,raftcore-host/tracing
	python3 tools/test_tidy.py
	tools/tidy.py

conformance: ### play our scenarios, and etcd's from RAFTCORE_ETCD_SCENARIOS; or those in DIR=folder
	cargo run --locked --quiet -p raft-sim --bin conformance -- $(DIR)

scenario: ### play one scenario: F=file; REWRITE=1 accepts what comes out of our own
	cargo run --locked --quiet -p raft-sim --bin conformance -- $(F)

sim: ### search for a broken rule in random groups: SEED=N replays one, SECONDS=S (60)
	cargo run --release --locked --quiet -p raft-sim --bin sim -- \
		$(if $(SEED),--seed $(SEED),--seconds $(or $(SECONDS),60) --jobs 0 --summary)

soak: ## new seeds and fuzzing: MINUTES=M (120); PART=name takes one part, SEED=N repeats
	tools/test.py --setup --soak $(or $(MINUTES),120) $(PART)

soak-services: kv-c kv-go ### test mixed clusters of the services under faults: MINUTES=M (60)
	tools/python-env
	tests/services/linearizability/run -for $(or $(MINUTES),60)m

explore: ### visit every state of a small group; ARGS="--terms 2 --crashes 1" makes it another
	cargo run --release --locked --quiet -p raft-sim --bin explore -- \
		$(or $(ARGS),--terms 2 --proposals 2)

fuzz: ### fuzz each target: SECONDS=S (60)
	fuzz/run $(or $(SECONDS),60)

sanitize: ### the tests of core and C library under ASan, LSan, UBSan, TSan: PART=rust, c or threads
	tests/sanitize/run $(PART)

mutants: ## plant known mistakes and show which test finds each: SUITE=log or host, ONLY=12, SIM=1
	tests/mutants/run $(SUITE) $(ONLY) $(if $(SIM),--sim)

mutants-all: ### every small change that cargo-mutants thinks of: MODULE=progress (an hour without)
	tests/mutants/all $(or $(MODULE),$(ROOM))

coverage: ### which lines of raft-core the tests run; fails below 95 %: LINES=1 names the others
	tools/setup coverage
	tools/coverage $(if $(LINES),--lines)

bench: ## measure all beside the peers, 20 minutes: RESUME=1, WITHOUT=dragonboat; or one WORKLOAD=W1
	tools/setup bench
	$(if $(WORKLOAD),$(or $(BENCH_$(WORKLOAD)),benches/bench.py $(WORKLOAD)),benches/measure.py) \
		$(if $(RESUME),--resume) $(if $(WITHOUT),--without $(WITHOUT))

bench-publish: ### write the result pages, the plots and README's tables from the last make bench
	tools/setup bench
	benches/venv
	target/bench/venv/bin/python benches/publish.py

bench-check: ### instructions of core and host against the committed baseline, within 3 %
	benches/instructions.py

bench-baseline: ### write what bench-check compares with: commit it with the reason
	benches/instructions.py --write

flames: ### where the time goes, as flame graphs in target/flames; needs perf
	benches/flames

abi: lib ### what programs were compiled against: ACCEPT=1 takes in an addition
	tests/releases/abi/run $(if $(ACCEPT),--accept)

semver: ### the API of the crates against each release; compiles cargo-semver-checks if it is missing
	tests/releases/api/run rust

picture: demo ### the pictures of examples/core/SERVICES.md, in four minutes
	tests/services/page/run picture
	cp target/demo/demo.svg examples/core/demo.svg

header: ## write include/raftcore.h from the sources of raft-ffi
	cargo run --locked --quiet -p raftcore-header

reference: ### the manual pages of raftcore.h, in target/release/man
	tools/reference target/release/man

docs: ## build the guide into docs/book
	tools/mdbook build docs
	tools/book_links.py

install-deps: ### look for what demo and test-all need; apt-get installs what is missing
	tools/setup test-all

clean: ## remove what was built
	cargo clean
	rm -rf docs/book

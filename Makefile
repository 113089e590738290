# Each recipe runs a tool that you can also run directly. `make help` lists the targets.
.DEFAULT_GOAL := help
.PHONY: $(shell grep -oE '^[a-z][a-z-]*:' Makefile | tr -d :)

BENCH_host := benches/host/run
BENCH_groups := benches/host/groups
BENCH_log := benches/log/run
export PYTHONDONTWRITEBYTECODE := 1
export PREFIX LIBDIR MANDIR DESTDIR
# What is installed, published or measured is optimised, whatever the environment says.
lib install dist bench abi test-etcd: export RAFTCORE_PROFILE := release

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

demo: ## groups in C, Go and Python live through kills and more; KEEP=1 leaves one up
	@tools/demo $(if $(KEEP),--keep)

# The examples link the library of the cargo profile RAFTCORE_PROFILE: see tools/build.
IS_DEV := $(filter dev,$(RAFTCORE_PROFILE))
LINK := target/$(if $(IS_DEV),debug,release)/libraftcore.a -lpthread -ldl -lm
# Builds the Go program in a folder. Go does not notice a new library, so the old program goes first.
go_build = rm -f $(2) && eval "$$(bindings/go/run env)" && \
	go -C $(1) build -tags raftcore_static -o "$(CURDIR)/$(2)" .

lib-for-c:
	cargo build $(if $(IS_DEV),--features workspace-features,--release) --locked -p raftcore-ffi

lib-for-go:
	RAFTCORE_PROFILE=$(or $(IS_DEV),release) bindings/go/run install

queues: queue-c queue-go ### build the job queues on the host in C and Go, as target/queues/queue-*

queue-c: lib-for-c ### build the job queue in C
	@mkdir -p target/queues
	cc -O2 -Iinclude examples/host/queue.c $(LINK) -o target/queues/queue-c

queue-cpp: lib-for-c ### build the job queue in C++
	@mkdir -p target/queues
	c++ -std=c++23 -Iinclude examples/host/queue.cpp $(LINK) -o target/queues/queue-cpp

queue-go: lib-for-go ### build the job queue in Go
	$(call go_build,examples/host/queue-go,target/queues/queue-go)

kv-c: lib-for-c ### build the key-value service in C, as target/kv-c/kv-c
	tools/setup demo
	@rm -f target/kv-c/kv-c # the library may be new: link again
	$(MAKE) --silent -C examples/core/kv-c BUILD=../../../target/kv-c \
		RAFTCORE_CFLAGS=-I../../../include RAFTCORE_LIBS="../../../$(LINK)"

kv-go: lib-for-go ### build the key-value service in Go, as target/kv-go/kv-go
	$(call go_build,examples/core/kv-go,target/kv-go/kv-go)

member: lib-for-c lib-for-go ### build the guide's member on the core in C and Go, in target/member
	@mkdir -p target/member
	cc -std=c23 -O2 -Wall -Wextra -Wpedantic -Werror -Iinclude examples/core/member/member.c \
		$(LINK) -o target/member/member-c
	$(call go_build,examples/core/member/go,target/member/member-go)

lib: ## build the C library, shared and static, and the tool raftcore
	tools/build

install: lib ## install the C library and the tool: PREFIX=/usr/local LIBDIR=PREFIX/lib DESTDIR=
	tools/install

uninstall: ### remove what install put there: the same variables
	tools/install --uninstall

test: ## the main tests, in ten minutes on two cores; PART=name: what .ci/run runs of that part
	tools/test.py --setup $(PART)

test-long: ## what .ci/run leaves out: optimised build, packages, sanitizers; or one PART=name
	tools/test.py --setup --long $(PART)

test-all: demo ### all tests with fixed seeds: those of .ci/run, then test-long
	tools/test.py --setup
	tools/test.py --setup --rest
	tools/test.py --setup --long

test-platforms: ### build and test for Windows, macOS, musl, ARM and others: about an hour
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
	tests/packages/dist/go-static
	tools/platforms/run --packages

check: tidy ## format, lints and tidy: two minutes the first time
	cargo fmt --all --check
	cargo fmt --all --check --manifest-path benches/Cargo.toml
	cargo clippy --workspace --all-targets --locked --quiet -- -D warnings
	RUSTDOCFLAGS="-D warnings" cargo doc --locked --quiet --no-deps -p raftcore -p raftcore-blocks \
		-p raftcore-log -p raftcore-host -p raft-sim --features raftcore-host/serde,raftcore-host/tracing
	python3 tools/test_tidy.py

tidy:
	tools/tidy.py

conformance: ### play our scenarios, and etcd's from its Go module or those in DIR=folder
	cargo run --locked --quiet --bin conformance -- $(DIR)

scenario: ### play one scenario: F=file; REWRITE=1 accepts what comes out of our own
	cargo run --locked --quiet --bin conformance -- $(F)

sim: ### search for a broken rule in random groups: SEED=N replays one, SECONDS=S (60)
	cargo run --profile sim --locked --quiet -p raft-sim --bin sim -- \
		$(if $(SEED),--seed $(SEED),--seconds $(or $(SECONDS),60) --jobs 0 --summary)

soak: ## new seeds and fuzzing: MINUTES=M (120); PART=name takes one part, SEED=N repeats
	tools/test.py --setup --soak $(or $(MINUTES),120) $(PART)

soak-services: kv-c kv-go ### test mixed clusters of the services under faults: MINUTES=M (60)
	tools/python-env
	tests/services/linearizability/run -for $(or $(MINUTES),60)m

explore: ### visit every state of a small group; ARGS="--terms 2 --crashes 1" makes it another
	cargo run --profile sim --locked --quiet -p raft-sim --bin explore -- \
		$(or $(ARGS),--terms 2 --proposals 2)

fuzz: ### fuzz each target: SECONDS=S (60)
	fuzz/run $(or $(SECONDS),60)

sanitize: ### the tests of core and C library under ASan, LSan, UBSan, TSan: PART=rust, c or threads
	CARGO_PROFILE_DEV_DEBUG=line-tables-only tests/sanitize/run $(PART)

mutants: ## plant known mistakes and show which test finds each: SUITE=log or host, ONLY=12, SIM=1
	tests/mutants/run $(SUITE) $(ONLY) $(if $(SIM),--sim)

mutants-all: ### every small change that cargo-mutants thinks of: MODULE=progress (an hour without)
	tests/mutants/all $(or $(MODULE),$(ROOM))

coverage: ### which lines of raft-core the tests run; fails below 95 %: LINES=1 names the others
	tools/setup coverage
	tools/coverage $(if $(LINES),--lines)

bench: ## measure all beside the peers, in an hour: RESUME=1, WITHOUT=dragonboat; or one WORKLOAD=W1
	tools/setup bench
	$(if $(WORKLOAD),$(or $(BENCH_$(WORKLOAD)),benches/bench.py $(WORKLOAD)),benches/measure.py) \
		$(if $(RESUME),--resume) $(if $(WITHOUT),--without $(WITHOUT))

bench-publish: ### write the result pages, the plots and README's picture from the last make bench
	tools/setup bench
	benches/venv
	target/bench/venv/bin/python benches/publish.py

bench-check: ### instructions of core, host and Go against the committed baseline, within 3 %
	benches/instructions.py

bench-baseline: ### write what bench-check compares with: commit it with the reason
	benches/instructions.py --write

flames: ### where the time goes, as flame graphs in target/flames; needs perf
	benches/flames

abi: lib ### what programs were compiled against: ACCEPT=1 takes in an addition
	tests/releases/abi/run $(if $(ACCEPT),--accept)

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

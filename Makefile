# Glomers: `make help` lists the targets.

SHELL := /bin/bash
CARGO ?= cargo
BENCH ?= eddy
REPEAT ?= 1
SEEDS ?= 200
ARGS ?=
SHARD ?=
RESULTS ?=

EDDY := target/release/eddy
SHARDED = EDDY_SHARD=$(SHARD) $(if $(RESULTS),EDDY_RESULTS=$(abspath $(RESULTS)))
SUITE = $(EDDY) suite --bench $(BENCH) --repeat $(REPEAT)

.DEFAULT_GOAL := help

.PHONY: help
help: ## Lists the targets
	@echo 'Targets:'
	@grep -hE '^[a-z0-9%-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /|/' | \
		awk -F'|' '{ printf "  %-20s %s\n", $$1, $$2 }'
	@echo
	@echo 'NAME of test-NAME is a suite, or the first words of several (test-broadcast, test-txn):'
	@sed -nE 's/^name = "(.*)"/\1/p' maelstrom/suites.toml | paste -sd ' ' - | fold -sw 76 | sed 's/^/  /'
	@echo 'NAME of sim-NAME and check-NAME is a package in challenges/; check-NAME also takes eddy and glomers.'
	@echo
	@echo 'For test-NAME:  BENCH=eddy|simulated|maelstrom|both  REPEAT=10  ARGS="--seed 7 --nemesis partition"'
	@echo 'For sim:       SEEDS=1000, or SEED=7 for a single seed'
	@echo '               SHARD=3/16 RESULTS=FILE for one of sixteen machines, see scripts/shards/'

# A crate is compiled once more for its unit tests. The two large ones take a minute each with optimisation, and ten
# seconds without.
UNIT_TESTS := $(CARGO) test --locked --lib --bins --workspace --exclude eddy-bench --exclude eddy-judge
UNIT_TESTS_OF_EDDY := $(CARGO) test --locked --lib -p eddy-bench -p eddy-judge \
	--config profile.dev.package.eddy-bench.opt-level=0 --config profile.dev.package.eddy-judge.opt-level=0
TESTS := $(CARGO) test --locked --workspace --test
# Two jobs at a time, whose output does not mix. The make of macOS cannot keep it apart.
SIDE_BY_SIDE := $(MAKE) --no-print-directory --jobs 2 $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)

# These test targets start processes and mostly wait, so they run beside all others.
WAITING_TESTS := browser parity process project workbench
SKIPS := $(abspath target/skipped-tests.txt)

# The lints compile the examples; misbehave is a node that tests start.
.PHONY: test
test: export GLOMERS_SKIPS_FILE := $(SKIPS)
test: lint ## Checks format and lints, and runs all tests; with NO_SKIPS=1 a missing tool is a failure
	@mkdir -p $(dir $(SKIPS)) && : > $(SKIPS)
	@echo '== compiling the tests'
	$(TESTS) '*' --no-run
	$(CARGO) build --locked --workspace --example misbehave
	$(UNIT_TESTS) --no-run
	@echo '== tests'
	@$(SIDE_BY_SIDE) tests-of-processes tests-in-simulation
	$(UNIT_TESTS_OF_EDDY)
	$(CARGO) test --locked --workspace --doc
	@scripts/list-skips $(SKIPS) $(if $(NO_SKIPS),--deny)

.PHONY: tests-of-processes tests-in-simulation
tests-of-processes:
	RUST_TEST_THREADS=4 $(CARGO) test --locked --workspace $(WAITING_TESTS:%=--test %)
tests-in-simulation:
	targets=$$(scripts/test-targets . $(WAITING_TESTS)) && $(CARGO) test --locked --workspace $$targets
	$(UNIT_TESTS)

check-%: ## Checks one package after an edit: format, lints and tests, such as check-broadcast
	$(CARGO) fmt -p $* --check
	$(CARGO) clippy -p $* --all-targets --locked -- -D warnings
	$(CARGO) test -p $* --locked --no-run
	@$(SIDE_BY_SIDE) tests-of-$* parity-of-$*

# The comparison with real processes mostly waits, so it runs beside the other tests.
HAS_PARITY = $(wildcard challenges/$*/tests/parity.rs)
TEST_FILES = $(wildcard challenges/$*/tests/*.rs challenges/$*/tests/*/main.rs)
OTHER_TESTS = $(filter-out parity,$(basename $(notdir $(TEST_FILES:/main.rs=))))
tests-of-%:
	$(CARGO) test -p $* --locked $(if $(HAS_PARITY),--lib $(OTHER_TESTS:%=--test %))
parity-of-%:
	@$(if $(HAS_PARITY),$(CARGO) test -p $* --locked --test parity,:)

.PHONY: examples
examples: ## Runs the tests of examples/, which are projects of their own
	$(CARGO) test --manifest-path examples/bank/Cargo.toml --target-dir target/examples --locked

.PHONY: lint
lint: ## Checks format and lints
	@echo '== format'
	$(CARGO) fmt --all --check
	@echo '== lints'
	$(CARGO) clippy --workspace --all-targets --locked -- -D warnings

.PHONY: fmt
fmt: ## Formats everything
	$(CARGO) fmt --all

.PHONY: doc
doc: ## Builds the documentation; warnings are errors
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --workspace --no-deps --locked

.PHONY: build
build: ## Builds eddy and every challenge
	$(CARGO) build --workspace --bins --release --locked

# test-broadcast runs 3a to 3e and more, test-broadcast-3d one of them, test-txn all transactions, test-all
# everything. Only the programs that take part are compiled.
test-%: ## Runs one challenge, such as test-broadcast or test-broadcast-3d; test-all runs all
	@scripts/check-bench $(BENCH)
	@echo '== compiling $*: up to three minutes the first time'
	$(CARGO) build --release --locked $$(scripts/suite-packages $*)
	$(SUITE) $* $(if $(ARGS),-- $(ARGS))

# Unlike test-NAME, this simulates unless BENCH is given. With ARGS=--measure, our steps run too.
compare-%: ## Ranks the steps of a lesson with a chart, such as compare-broadcast; BIN=./mine adds yours
	$(CARGO) build --release --locked $$(scripts/suite-packages $*)
	$(EDDY) rank $* $(if $(filter-out file,$(origin BENCH)),--bench $(BENCH)) $(BIN:%=--bin %) $(ARGS)

# The chart is drawn by an eddy that has the new results compiled in, so it takes a second build.
.PHONY: reference
reference: ## Regenerates the results of our steps that ship with eddy, and docs/broadcast.svg
	UPDATE_EXPECT=1 $(TESTS) workbench -- --ignored reference::
	UPDATE_EXPECT=1 $(TESTS) workbench -- reference::chart

.PHONY: test-list-append
test-list-append: test-txn-list-append ## The same as test-txn-list-append

lesson-%: ## Replays a simulated run of a lesson, such as lesson-broadcast RUN=flood; without RUN, lists them
	@$(CARGO) build --release --locked -p glomers-book --bin glomers-lesson
	@target/release/glomers-lesson challenges/$* $(RUN) $(if $(STEP),--step $(STEP))

.PHONY: sim
sim: ## Runs every simulated scenario over SEEDS seeds
	@EDDY_SEEDS=$(SEEDS) $(SHARDED) $(if $(SEED),EDDY_SEED=$(SEED)) scripts/simulate

sim-%: ## Runs the simulated scenarios of one challenge, such as sim-broadcast
	@EDDY_SEEDS=$(SEEDS) $(SHARDED) $(if $(SEED),EDDY_SEED=$(SEED)) scripts/simulate $*

.PHONY: mutants
mutants: ## Runs every broken node over SEEDS seeds, and prints how many runs are rejected
	EDDY_SEEDS=$(SEEDS) EDDY_WORKLOADS=$(WORKLOADS) $(TESTS) mutants -- --ignored --nocapture mutant_is_accepted

.PHONY: bench
bench: build ## Benchmarks the runtime and Eddy; ARGS="echo --rounds 3" runs one part
	$(CARGO) build --release --locked --manifest-path benchmarks/peer/Cargo.toml --target-dir target/peer
	$(if $(findstring check,$(ARGS)),$(CARGO) build --release --locked --manifest-path benchmarks/judges/Cargo.toml \
		--target-dir target/judges)
	target/release/bench $(ARGS)

.PHONY: fuzz
fuzz: ## Fuzzes the runtime (needs a nightly toolchain and `cargo install cargo-fuzz`)
	$(CARGO) +nightly fuzz run serve -- -max_total_time=60 $(ARGS)

.PHONY: pictures
pictures: ## Regenerates the pictures and numbers of the lessons; LESSON=broadcast for one
	UPDATE_EXPECT=1 $(CARGO) test --locked -p glomers-book --test lessons -- --nocapture

.PHONY: results
results: ## Regenerates the tables of README.md and docs/performance.md from docs/results/
	UPDATE_EXPECT=1 $(CARGO) test --locked -p glomers --test project results

.PHONY: frontier
frontier: ## Measures the variants of broadcast and draws the plot
	$(CARGO) run --release --locked -p broadcast --example frontier

.PHONY: scale
scale: ## Measures broadcast in clusters of up to 4,000 nodes
	$(CARGO) run --release --locked -p broadcast --example scale -- 25 100 400 1000 4000

.PHONY: election
election: ## Measures the strategies of leader-election side by side
	$(CARGO) run --release --locked -p leader-election --example election

.PHONY: orders
orders: ## Measures the strategies of orders side by side
	$(CARGO) run --release --locked -p orders --example strategies

.PHONY: jobs
jobs: ## Measures the policies of jobs side by side
	$(CARGO) run --release --locked -p jobs --example table

.PHONY: book
book: ## Builds the browser book and serves it locally; needs Node.js and npm
	@CARGO="$(CARGO)" scripts/book --serve

.PHONY: new-challenge
new-challenge: ## Creates the package challenges/NAME with a working node
	@scripts/new-challenge "$(NAME)"

.PHONY: maelstrom
maelstrom: ## Installs Maelstrom, for BENCH=maelstrom
	maelstrom/install-upstream

# Glomers: `make help` lists the targets.

SHELL := /bin/bash
CARGO ?= cargo
BENCH ?=
REPEAT ?=
SEEDS_PERCENT ?= 33
ARGS ?=
SHARD ?= $(EDDY_SHARD)
RESULTS ?=
FUZZ_TOOLCHAIN ?= +nightly

# zsh and dash do not expand the ~ in `make test-echo MAELSTROM=~/maelstrom`.
PATH_VARIABLES := BIN CARGO CARGO_TARGET_DIR CARGO_BUILD_TARGET_DIR MAELSTROM MAELSTROM_DIR RESULTS
define expand_tilde
override $1 := $$(patsubst ~/%,$$(HOME)/%,$$($1))
export $1
endef
$(foreach name,$(PATH_VARIABLES),$(if $(filter ~/%,$($(name))),$(eval $(call expand_tilde,$(name)))))

# Cargo and Eddy use all cores anyway, and `make -j maelstrom test-echo` must keep its order. Cargo would warn about the
# jobserver that these flags name.
.NOTPARALLEL:
unexport MAKEFLAGS MFLAGS

# A node that a test or a benchmark starts by itself would otherwise find the data of an earlier one.
unexport EDDY_DATA_DIR

# Before version 4.4, make does not pass the variables of its command line to $(shell).
CARGO_SETTINGS = $(foreach name,CARGO CARGO_TARGET_DIR CARGO_BUILD_TARGET_DIR CARGO_BUILD_TARGET,$(if $($(name)),$(name)="$($(name))"))
# $(call built,PROFILE) is the directory of that profile's programs, and $(call built) that of all builds, quoted for the shell.
built = $(or $(shell path=$$($(CARGO_SETTINGS) scripts/target-dir $1) && printf %q "$$path"),$(error Cargo does not run here))
EDDY = $(call built,release)/eddy
SEED_SETTINGS = $(if $(SEED),EDDY_SEED=$(SEED)) $(if $(SEEDS),EDDY_SEEDS=$(SEEDS)) $(if $(SHARD),EDDY_SHARD=$(SHARD))
# A search runs more seeds by default than a test does.
SEARCH_SETTINGS = $(if $(SEEDS),,EDDY_SEEDS=200) $(SEED_SETTINGS)
SHARDED = $(SEARCH_SETTINGS) $(if $(RESULTS),EDDY_RESULTS="$(RESULTS)" scripts/shards/run)
ONE_FILE_RUNTIME := --manifest-path examples/runtime/Cargo.toml
HARNESS = $(BENCH:%=--bench %)
# BIN is one path, which may contain spaces, or else a list of paths.
BIN_OPTIONS = $(if $(shell test -f "$(BIN)" && echo yes),--bin "$(BIN)",$(BIN:%=--bin %))

.DEFAULT_GOAL := help

LEARNER_TARGETS := test-% lesson-% compare compare-% maelstrom test
# Prints a line for each target that has a description, except for LEARNER_TARGETS, or after `learner=1` only for those.
DESCRIBE = LC_ALL=C awk -F ':.*\#\# ' -v order='$(LEARNER_TARGETS)' '\
	function show(name, text) { sub(/%/, "NAME", name); printf "  %-18s %s\n", name, text } \
	BEGIN { count = split(order, names, " "); for (i in names) texts[names[i]] = "" } \
	/^[a-z0-9%-]+:.*\#\# / { if ($$1 in texts) texts[$$1] = $$2; else if (!learner) show($$1, $$2) } \
	END { if (learner) for (i = 1; i <= count; i++) show(names[i], texts[names[i]]) }'

.PHONY: help
help:
	@echo 'To learn:'
	@$(DESCRIBE) learner=1 $(MAKEFILE_LIST)
	@echo
	@echo 'NAME is a challenge:'
	@sed -nE 's/^bin = "(.*)"/\1/p' maelstrom/suites.toml | uniq | paste -sd ' ' - | fold -sw 96 | sed 's/^/  /'
	@echo
	@echo 'More about test-NAME (BENCH selects the harness):'
	@echo '  make test-broadcast-3d                        one challenge, or any test in maelstrom/suites.toml'
	@echo '  make test-broadcast MAELSTROM=../maelstrom    on a Maelstrom that you already have'
	@echo '  make test-broadcast BENCH=simulated           on Eddy in virtual time, even if Maelstrom is installed'
	@echo '  make test-broadcast BENCH=eddy                on Eddy in real time; BENCH=both adds Maelstrom'
	@echo "  make test-broadcast ARGS='--strategy flood'   test one step of the lesson instead, or pass test options"
	@echo '  make test-broadcast ARGS=-v                   also print our own goals, more metrics and every note'
	@echo '  make test-broadcast REPEAT=10                 ten runs of each test'
	@echo
	@echo 'To maintain the project (see MAINTAINING.md):'
	@$(DESCRIBE) $(MAKEFILE_LIST)

TESTS := $(CARGO) test --locked --workspace --test
# With --test, the programs get the features of the test build, and share its libraries.
BUILD_TESTED_PROGRAMS := $(CARGO) build --locked --workspace --bins --test workbench
RUN_TESTS = $(strip $(SEED_SETTINGS) scripts/run-tests $(CARGO) test --locked --no-fail-fast $(FILTER))

test check-core: export EDDY_SEEDS_PERCENT := $(SEEDS_PERCENT)
# Tests in real time mostly wait, so one thread per core would leave cores idle.
test ci check-core: export RUST_TEST_THREADS ?= $(shell expr $$(getconf _NPROCESSORS_ONLN) + 2)

.PHONY: test
test: ## Runs the project's own tests of the runtime, the solutions and Eddy
	$(RUN_TESTS) --workspace

.PHONY: ci
ci: lint ## Checks format and lints, and runs the ignored tests, which are slow or need more tools
	$(RUN_TESTS) --workspace -- --ignored --skip _for_release --skip _on_demand

.PHONY: verify
verify: ## Runs every check of a release, with all seeds; with NO_SKIPS=1 a missing tool is a failure
	@CARGO="$(CARGO)" scripts/verify

CORE_CHALLENGES := $(addprefix --package=,echo unique-ids broadcast g-counter kafka challenge-cli dissemination)
RUNTIME := --package=glomers
# These tests of tests/project only read files. Several others build the `eddy` program.
LESSON_TESTS := claims:: layout:: links:: lesson_commands:: lesson_exercises:: lesson_rules:: lesson_steps::

.PHONY: check-core
check-core: ## Checks format, lints and tests of the runtime and challenges 1 to 5
	$(if $(FILTER),$(error $@ takes no FILTER. For one package, use make check-NAME FILTER=$(FILTER)))
	$(CARGO) fmt $(RUNTIME) $(CORE_CHALLENGES) --check
	$(CARGO) clippy $(RUNTIME) $(CORE_CHALLENGES) --all-targets --locked -- -D warnings
	$(RUN_TESTS) $(RUNTIME) --lib --test runtime
	$(RUN_TESTS) $(RUNTIME) --doc
	$(RUN_TESTS) $(RUNTIME) --test project -- $(LESSON_TESTS)
	$(RUN_TESTS) $(CORE_CHALLENGES)

check-%: ## Checks format, lints and tests of one package, such as broadcast or eddy
	$(CARGO) fmt -p $* --check
	$(CARGO) clippy -p $* --all-targets --locked -- -D warnings
	$(RUN_TESTS) -p $* -- --include-ignored --skip _on_demand

.PHONY: examples
# These tests are short, so optimizing Eddy for them would cost more time than it saves.
EXAMPLE_SETTINGS = CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_PROFILE_DEV_DEBUG=0 CARGO_TARGET_DIR=$(call built)/examples
examples: ## Runs the tests of examples/ and of the Rust starter, which are projects of their own
	$(EXAMPLE_SETTINGS) $(CARGO) test --manifest-path examples/bank/Cargo.toml --locked
	$(BUILD_TESTED_PROGRAMS)
	$(EXAMPLE_SETTINGS) CARGO="$(CARGO)" scripts/test-starter $(call built,debug)/eddy

.PHONY: lint
lint: ## Checks format and lints
	@echo '== format'
	$(CARGO) fmt --all --check
	$(CARGO) fmt $(ONE_FILE_RUNTIME) --check
	@echo '== lints'
	$(CARGO) clippy --workspace --all-targets --locked -- -D warnings
	$(CARGO) clippy $(ONE_FILE_RUNTIME) --target-dir $(call built)/runtime --locked -- -D warnings

.PHONY: fmt
fmt: ## Formats everything
	$(CARGO) fmt --all
	$(CARGO) fmt $(ONE_FILE_RUNTIME)

.PHONY: doc
doc: ## Builds the documentation; warnings are errors
	RUSTDOCFLAGS='-D warnings' $(CARGO) doc --workspace --no-deps --locked

.PHONY: build
build: ## Builds an optimized Eddy and every challenge
	$(CARGO) build --workspace --bins --release --locked

# test-broadcast runs 3a to 3e and more, test-broadcast-3d one of them, test-txn all transactions, test-all
# everything. Only the programs that take part are compiled.
test-%: ## Tests and compares both solutions, with `eddy suite`: make test-broadcast
	$(if $(filter command,$(origin BIN)),$(error $@ runs our solutions and takes no BIN. For your node, use make compare-NAME BIN=$(BIN)))
	@scripts/check-bench $(BENCH)
	@CARGO="$(CARGO)" scripts/build-suite $* "$(BENCH)" $(ARGS)
	@$(strip $(EDDY) suite $(HARNESS) $(REPEAT:%=--repeat %) $* $(if $(filter-out -v --verbose,$(ARGS)),-- $(ARGS),--both-solutions $(ARGS)))

# Without a program to run, the quick build of Eddy is enough.
YOUR_DIR = $(if $(filter command,$(origin DIR)),"$(patsubst ~/%,$(HOME)/%,$(DIR))")
.PHONY: compare
compare: ## Ranks all challenges on one page, with `eddy rank all`; DIR=../mine adds your programs
	$(if $(filter command,$(origin BIN)),$(error $@ takes the directory of your programs, as in DIR=../mine. For one node, use make compare-NAME BIN=$(BIN)))
	@CARGO="$(CARGO)" $(if $(YOUR_DIR)$(filter --measure,$(ARGS)),scripts/build-suite all,scripts/quick-cargo build --package eddy)
	$(strip $(EDDY) rank all $(HARNESS) $(REPEAT:%=--seeds %)) $(YOUR_DIR) $(ARGS)

# Our stored results are simulated. On another harness, only BIN runs, or our steps if there is no BIN or ARGS has --measure.
COMPARE_BENCH = $(or $(BENCH),$(if $(MAELSTROM),maelstrom))
MEASURE = $(if $(BIN)$(filter --measure,$(ARGS)),,$(if $(filter-out simulated,$(COMPARE_BENCH)),--measure))
compare-%: ## Ranks our solutions by messages and latency, with `eddy rank`; BIN=./mine adds your node
	$(if $(filter both,$(BENCH)),$(error A ranking has one harness: use BENCH=simulated, BENCH=eddy or BENCH=maelstrom))
	@scripts/check-bench $(COMPARE_BENCH)
	@CARGO="$(CARGO)" scripts/build-suite $* "$(COMPARE_BENCH)" $(ARGS)
	$(strip $(EDDY) rank $* $(COMPARE_BENCH:%=--bench %) $(MEASURE) $(REPEAT:%=--seeds %)) $(BIN_OPTIONS) $(ARGS)
	$(if $(COMPARE_BENCH),,$(if $(wildcard maelstrom/upstream/maelstrom),@echo 'To measure on Maelstrom instead: make $@ BENCH=maelstrom'))

# The chart is drawn by an eddy that has the new results compiled in, so it takes a second build.
.PHONY: reference
reference: ## Regenerates the results of our programs that ship with eddy, and docs/broadcast.svg
	$(BUILD_TESTED_PROGRAMS)
	UPDATE_EXPECT=1 $(TESTS) workbench -- --ignored reference::all_seeds
	UPDATE_EXPECT=1 $(TESTS) workbench -- --include-ignored reference::chart

.PHONY: test-list-append
test-list-append: test-txn-list-append ## The same as test-txn-list-append

lesson-%: ## Replays a run that a lesson shows: make lesson-broadcast RUN=flood
	@CARGO="$(CARGO)" scripts/quick-cargo run -p glomers-book --bin glomers-lesson -- challenges/$* $(RUN) $(if $(STEP),--step $(STEP))

.PHONY: sim
sim: ## Runs every simulated scenario; SEEDS=1000, SEED=7, or SHARD=3/16 RESULTS=FILE
	@$(SHARDED) scripts/simulate

sim-%: ## Runs the simulated scenarios of one challenge, such as sim-broadcast
	@$(SHARDED) scripts/simulate $*

.PHONY: mutants
mutants: ## Runs every broken node over SEEDS seeds, and prints how many runs are rejected
	$(SEARCH_SETTINGS) EDDY_WORKLOADS=$(WORKLOADS) $(TESTS) mutants -- --ignored --nocapture mutant_is_accepted sentences_about
	$(if $(WORKLOADS),,$(TESTS) '*' -- --ignored sentences_about_every_step sentences_about_small_values)

.PHONY: lessons
lessons: ## Prints how often each claim of the lessons holds; STARTS=20 first seeds, LESSON=broadcast for one
	$(TESTS) project -- --ignored --nocapture many_first_seeds

.PHONY: bench
bench: build ## Measures the speed of the runtime and Eddy; ARGS="echo --rounds 3" runs one benchmark
	$(CARGO) build --release --locked --manifest-path benchmarks/peer/Cargo.toml --target-dir $(call built)/peer
	$(CARGO) build --release --locked $(ONE_FILE_RUNTIME) --bin echo --target-dir $(call built)/runtime
	$(if $(filter check,$(ARGS)),$(CARGO) build --release --locked --manifest-path benchmarks/judges/Cargo.toml \
		--target-dir $(call built)/judges)
	$(CARGO) run --release --locked --bin bench -- $(ARGS)

.PHONY: fuzz
fuzz: ## Fuzzes the runtime (needs a nightly toolchain and `cargo install cargo-fuzz`)
	$(CARGO) $(FUZZ_TOOLCHAIN) fuzz run serve -- -max_total_time=60 $(ARGS)

.PHONY: pictures
pictures: ## Regenerates the pictures and numbers of the lessons; LESSON=broadcast for one
	UPDATE_EXPECT=1 $(CARGO) test --locked -p glomers-book --test book -- --include-ignored --nocapture lesson_pictures lesson_code

.PHONY: results
results: ## Regenerates the tables of README.md and the manual, and the lessons' Maelstrom commands
	UPDATE_EXPECT=1 $(CARGO) test --locked -p glomers --test project results

.PHONY: manual
manual: ## Regenerates the tables of faults, limits and warnings in maelstrom/docs/
	UPDATE_EXPECT=1 $(TESTS) workbench -- manual::

.PHONY: frontier
frontier: ## Measures the variants of broadcast and regenerates their curves
	$(BUILD_TESTED_PROGRAMS)
	UPDATE_EXPECT=1 $(TESTS) workbench -- --ignored reference::all_factors
	$(CARGO) run --release --locked -p glomers-book --example frontier

.PHONY: scale
scale: ## Measures broadcast in clusters of up to 4,000 nodes, or of the sizes in ARGS
	$(CARGO) run --release --locked -p broadcast --example scale -- $(or $(ARGS),25 100 400 1000 4000)

.PHONY: election
election: ## Measures the strategies of leader-election side by side
	$(CARGO) run --release --locked -p leader-election --example election

.PHONY: orders
orders: ## Measures the strategies of orders side by side; ARGS selects scenarios by name
	$(CARGO) run --release --locked -p orders --example strategies -- $(if $(ARGS),"$(ARGS)")

.PHONY: jobs
jobs: ## Measures the policies of jobs side by side; ARGS='--seeds 1' is quicker
	$(CARGO) run --release --locked -p jobs --example table -- $(ARGS)

.PHONY: book
book: ## Builds the browser book and serves it locally; needs Node.js and npm
	@CARGO="$(CARGO)" scripts/book --serve

.PHONY: new-challenge
new-challenge: ## Creates the package challenges/NAME with a working node
	@scripts/new-challenge "$(NAME)"

.PHONY: maelstrom
maelstrom: ## Installs Maelstrom, which test-NAME then uses instead of our harness, Eddy
	maelstrom/install-upstream

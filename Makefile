# Two commands matter to a newcomer: `make demo` and `make test`. Both install what is missing first.
SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Everything built or downloaded lives here, outside the checkout, so that a second run is quick.
export AIEX_CACHE ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/aiex
export CARGO_TARGET_DIR ?= $(AIEX_CACHE)/target
# One RocksDB serves every profile (see tests/installers/rocksdb). On other systems its crate compiles it.
ifeq ($(shell uname),Linux)
export ROCKSDB_LIB_DIR ?= $(AIEX_CACHE)/rocksdb
export ROCKSDB_STATIC := 1
endif
# Elixir's own source: the real input of the suites.
export AIEX_CORPUS ?= $(AIEX_CACHE)/corpus/elixir
# Helm, Kubernetes and the Python of their tests; a prefix for commands.
KUBE := PATH="$(AIEX_CACHE)/kubernetes/bin:$(AIEX_CACHE)/kubernetes/python/bin:$$PATH"
# The same for cargo-deny, with the place of its database.
DENY := PATH="$(AIEX_CACHE)/deny/bin:$$PATH" AIEX_ADVISORIES="$(AIEX_CACHE)/advisories"
VERSION := $(shell sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
DIST := $(CARGO_TARGET_DIR)/dist/$(VERSION)
SHIPPED := $(CARGO_TARGET_DIR)/shipped
# It runs the libraries for verdicts, indexing and search in its own process, so it needs their profile, too.
BUILD_BENCH := cargo build --profile shipped --locked -p aiex-bench
# Where `make install` puts what `make build` makes. PROGRAMS=aiex leaves out the node, and with it RocksDB.
PREFIX ?= $(HOME)/.local
PROGRAMS ?= aiex aiex-node
# The commits of 0.1.0, 0.2.0, 0.3.0, 0.4.0 and 0.5.0.
RELEASES := 52246a3 8232030 c38e1943 c1a2e071 77b8cb5a
# Runs chosen tests without a time limit.
SOAK := AIEX_SEED=$(or $(SEED),1) tests/suite only --profile soak
# How many random ones `make bench-elixir` applies.
REFACTORINGS ?= 100

.PHONY: help setup build check fix test test-slow test-long demo bench bench-elixir chaos chaos-long real-model upgrade docs
.PHONY: test-turns test-workers test-verdicts test-approvals test-kills bench-release kubernetes test-kubernetes image release screens advisories
.PHONY: install shipped check-platforms console-pictures console-assets test-keycloak test-images coverage
.PHONY: test-app test-histories test-random test-simulation release-check

# Clippy compiles our crates in debug builds, so that `make check` needs no second pass. Not in optimised ones: it turns
# some of the compiler's optimisations off.
check test upgrade kubernetes real-model docs screens console-pictures: export RUSTC_WORKSPACE_WRAPPER := clippy-driver
test-%: export RUSTC_WORKSPACE_WRAPPER := clippy-driver

help: ## list the targets
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 17

setup: ## install what check and the three tiers of tests need and the machine lacks
	@tests/setup

build: ## optimised programs for daily use: aiex and aiex-node
	@tests/setup $(if $(filter aiex-node,$(PROGRAMS)),build,client)
	cargo build --release --locked $(addprefix -p ,$(PROGRAMS))
	@ls -l $(addprefix $(CARGO_TARGET_DIR)/release/,$(PROGRAMS))

install: build ## the programs, man pages and completions into PREFIX, by default ~/.local
	packaging/install "$(PREFIX)" $(addprefix $(CARGO_TARGET_DIR)/release/,$(sort $(PROGRAMS)))
	@tests/installed_programs record "$(PREFIX)/bin" $(sort $(PROGRAMS))
	@[[ :$$PATH: == *":$(PREFIX)/bin:"* ]] || echo 'installed; now run: export PATH="$(PREFIX)/bin:$$PATH"'

shipped: ## the programs as they are released and measured: smaller, faster, slow to build
	@tests/setup shipped
	cargo build --profile shipped --locked -p aiex -p aiex-node
	@# profiles need only the names of functions
	strip --wildcard -N 'GCC_except_table*' -N 'anon.*' -N '.L*' $(SHIPPED)/aiex-node
	@ls -l $(SHIPPED)/aiex $(SHIPPED)/aiex-node

check-platforms: ## type-check both programs for macOS and for Linux on arm64
	@tests/setup slow
	tests/platforms $(AIEX_CACHE)/zig

check: ## all formatters, linters and type checkers, and that every test is run; changes no file
	@tests/suite check
	cargo fmt --all --check
	shellcheck $$(grep -ls '^#!.*sh$$' packaging/* tests/{kubernetes,coverage,installers}/*) tests/{setup,suite,vm,timed,platforms,installed_programs} \
		cli/project/src/git/scripts/*.sh cli/tools/src/executor/commands/*.sh packaging/ci/{comment,follow-up} tests/console/with_clock node/console/assets/renew .ci/run
	cd node/console/assets/vendor && sha256sum --quiet --check SHA256SUMS
	$(AIEX_CACHE)/browser/node_modules/.bin/oxlint --deny-warnings node/console/assets/console.js tests/console tests/security/judges/identity/webhook.mjs tests/session/editors/hosted.mjs
	$(AIEX_CACHE)/browser/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --target esnext node/console/assets/console.js
	$(AIEX_CACHE)/actionlint/bin/actionlint .github/workflows/*.yml packaging/ci/workflow.yml
	$(KUBE) ruff check --no-cache --select E4,E7,E9,F . $$(git grep -l '^#!.*python')
	$(KUBE) mypy --strict --scripts-are-modules --cache-dir $(AIEX_CACHE)/mypy tests/kubernetes tests/screens packaging/sbom \
		tests/supply_chain/advisories tests/source_times tests/keycloak tests/coverage/summary tests/bench/{evaluate,verify,plot_commits} tests/release_check
	$(KUBE) mypy --strict --cache-dir $(AIEX_CACHE)/mypy tests/app
	$(DENY) cargo deny --locked check licenses bans sources
	tests/supply_chain/advisories --form-only
	mix format --check-formatted packaging/*.exs tests/app/*.exs cli/tools/src/executor/commands/*.exs tests/bench/src/radar/*.exs tests/bench/src/verdict/*.exs 'tests/session/{database,migrations}_project/**/*.{ex,exs}' \
		node/analysis/testing/src/{test_gen/scenarios/*,measurement/{diagnostics,sandboxes}}.exs node/analysis/tests/suite/mix/stored/*.ex
	tests/vm check

fix: ## apply formatting and the lints' own fixes; render k8s/
	@tests/setup chart
	$(KUBE) packaging/manifests > k8s/aiex.yaml
	cargo fmt --all
	cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged

test: ## unit, crate and whole-system tests; ONLY=WORD picks by name, also slow ones
	@tests/suite $(if $(ONLY),only $(ONLY),quick)

test-slow: ## most whole-system and random tests, pods, the browser, Gitea, SDKs, the oldest Elixir, a short chaos run
	@tests/suite slow

test-long: ## large sessions, the longest whole-system tests, other assistants, every Elixir
	@tests/suite long

test-app: ## verdicts, a rename, migrations, evaluate and undo in a copy of the Phoenix application PROJECT=DIR; ONLY=WORD picks some
	@[ -n "$$PROJECT" ] || { echo "say which: make test-app PROJECT=DIR (a Phoenix application with PostgreSQL, after mix deps.get)" >&2; exit 2; }
	tests/setup app cargo build --locked --workspace --bin aiex --bin aiex-node --example translate
	AIEX_PROGRAMS=$(CARGO_TARGET_DIR)/debug AIEX_PROJECT="$$PROJECT" \
		python3 -B -m unittest discover -v -s tests/app $(if $(ONLY),-k $(ONLY))

release-check: ## all that CI does not run, from where it stopped; takes PROJECT=DIR and DATABASE=DIR; PARTS="NAME ..." picks some, STATUS=1 runs none
	@tests/installers/tools git python3
	@python3 -B tests/release_check/run_parts.py $(if $(STATUS),--status) $(PARTS)

coverage: ## which lines of the Rust and Elixir code the tests run; fails below a floor
	@tests/setup long
	@tests/coverage/run

advisories: ## known flaws of the crates in use; needs GitHub, or DATABASE=DIR, a clone of RustSec's
	@tests/setup advisories
	@$(DENY) tests/supply_chain/advisories $(if $(DATABASE),--database "$(DATABASE)")

demo: ## the main job on a real Elixir project, start to finish
	@# Packages get the features of `make install`, or by --workspace and an example those of `make test`: none is compiled twice.
	@if installed=$$(tests/installed_programs find); then \
		echo "demo: using the programs in $$installed, which are of this commit"; \
		tests/setup demo cargo build --release --locked -p aiex -p aiex-node -p aiex-scripted-provider --bin aiex-scripted-provider; \
		AIEX_DEMO_PROGRAMS=$$installed tests/demo release; \
	else \
		RUSTC_WORKSPACE_WRAPPER=clippy-driver tests/setup demo cargo build --locked --workspace --bin aiex --bin aiex-node --bin aiex-scripted-provider --example translate; \
		tests/demo; \
	fi

bench: shipped ## measure and print
	@tests/setup bench
	$(BUILD_BENCH)
	RUST_BACKTRACE=0 $(SHIPPED)/aiex-bench --binaries $(SHIPPED) --peers $(AIEX_CACHE)/peers --corpus $(AIEX_CORPUS)

bench-elixir: ## how well the Elixir project at PROJECT=DIR is understood, changed and tested
	@[ -n "$(PROJECT)" ] || { echo "say which: make bench-elixir PROJECT=DIR (a Git checkout whose tests pass)" >&2; exit 2; }
	@tests/setup plots
	@$(MAKE) --no-print-directory shipped
	$(BUILD_BENCH)
	$(SHIPPED)/aiex-bench --binaries $(SHIPPED) --corpus $(AIEX_CORPUS) \
		--project "$(PROJECT)" --refactorings $(REFACTORINGS) --only chunks --only retrieval --only facts --only refactorings --only tests --only verdict --only xref

bench-release: shipped ## today's programs against the last release, in turns; fails when one is a quarter worse
	@tests/setup plots
	@tests/last_release --profile shipped
	$(BUILD_BENCH)
	$(SHIPPED)/aiex-bench --binaries $(SHIPPED) --corpus $(AIEX_CORPUS) \
		--earlier $(AIEX_CACHE)/earlier/shipped --only release --rounds 5 --strict

kubernetes: ## a Kubernetes on this machine, three pods and the main job
	@tests/setup pods
	cargo build --locked --workspace --bins --examples
	@$(KUBE) tests/kubernetes/run $(CARGO_TARGET_DIR)/debug tests/kubernetes/demo

test-kubernetes: ## workers and every alert and runbook, on real pods; ONLY=WORD picks some
	@tests/setup drills
	@REVISION=$(firstword $(RELEASES)) tests/last_release
	cargo build --locked --workspace --bins --examples
	@$(KUBE) AIEX_EARLIER=$(AIEX_CACHE)/earlier/debug WORKER_ELIXIR=$(AIEX_CACHE)/elixirs/1.19 \
		tests/kubernetes/run $(CARGO_TARGET_DIR)/debug \
		env PYTHONPATH=tests/kubernetes python3 -m unittest -vf $(if $(ONLY),-k $(ONLY)) test_pods test_workers test_drills

test-images: ## build both Containerfiles on a stand-in base and run a task, as root; BUILT=DIR takes programs from there
	@tests/setup images
	$(if $(BUILT),,tests/setup build cargo build --locked --workspace --bins --examples)
	AIEX_PROGRAMS="$(or $(BUILT),$(CARGO_TARGET_DIR)/debug)" PYTHONPATH=tests/kubernetes python3 -B -m unittest -v test_images

image: shipped ## the container image as an archive, without an engine
	@tests/setup chart
	@packaging/image $(DIST)/aiex-$(VERSION)-image.tar localhost/aiex:$(VERSION) $(SHIPPED)/aiex{-node,}

release: image ## image, archive, Debian and hex packages, chart, SBOM and checksums
	@$(KUBE) packaging/release $(SHIPPED) $(DIST)

chaos: ## real nodes under kills, pauses, partitions, bad clocks and disks
	@tests/setup slow
	cargo build --release --locked -p aiex -p aiex-node -p aiex-chaos
	$(CARGO_TARGET_DIR)/release/aiex-chaos --out $(AIEX_CACHE)/chaos

chaos-long: ## the same, five times as long, with five times the faults
	@tests/setup slow
	cargo build --release --locked -p aiex -p aiex-node -p aiex-chaos
	$(CARGO_TARGET_DIR)/release/aiex-chaos --out $(AIEX_CACHE)/chaos --factor 5

real-model: ## small tasks done by a language model on this machine, by Aiex and by aider; TASKS="WORDS" picks some, RESUME=1 goes on
	@tests/setup long
	@tests/installers/real_model $(AIEX_CACHE)/real-model
	cargo build --locked --workspace --bins --examples
	@tests/real_model/run $(AIEX_CACHE)/real-model $(if $(TASKS),--task "$(TASKS)") $(if $(RESUME),--resume)

test-verdicts: ## 500 random edits: the VM that stays and a fresh mix test agree; SEED=N draws others
	AIEX_ROUNDS=500 $(SOAK) random_edits::

test-kills: ## a node is killed 200 times during turns; SEED=N draws other moments
	AIEX_ROUNDS=200 $(SOAK) survival::kill_nine::

test-approvals: ## 10,000 random histories of edits, commands, saves, branches, crashes, undo and rewind; SEED=N draws others
	AIEX_ROUNDS=10000 $(SOAK) calls::tests::histories

test-turns: ## 100 random replies against their calls one by one; 300 steps with failing calls in each dialect
	AIEX_ROUNDS=100 $(SOAK) long_turns::a_reply
	AIEX_ROUNDS=300 $(SOAK) long_turns::in_each_dialect

test-workers: ## a worker killed at each of 20 steps, 200 edits on seeds, 10,000 merges, 2,000 random checkouts
	@tests/setup slow
	AIEX_ROUNDS=200 $(SOAK) security::workers::
	AIEX_ROUNDS=10000 $(SOAK) tests::merges
	AIEX_ROUNDS=2000 $(SOAK) random_checkouts

test-simulation: ## 2,000 seeds of the simulations of Raft, placement and quotas
	@AIEX_ROUNDS=2000 AIEX_SEED=$(or $(SEED),1) tests/suite simulation

test-random: ## 10,000 each of damaged requests, generated requests under a budget, and refactorings
	AIEX_ROUNDS=10000 $(SOAK) damaged_bodies random_refactorings_parse
	AIEX_ROUNDS=20 $(SOAK) generated_requests_stay_within

test-histories: ## 300 random histories of edits, Git commands, limits and kills; plain mix test judges the verdicts
	@AIEX_ROUNDS=$${AIEX_ROUNDS:-300} tests/suite histories

test-keycloak: ## sign-on against a real Keycloak, which needs Java 17 or newer; ONLY=WORD picks some
	@tests/setup keycloak
	cargo build --locked --workspace --bins --examples
	AIEX_PROGRAMS=$(CARGO_TARGET_DIR)/debug AIEX_KEYCLOAK=$(AIEX_CACHE)/keycloak \
		python3 -B -m unittest discover -v -s tests/keycloak $(if $(ONLY),-k $(ONLY))

upgrade: ## a cluster goes from each earlier release to this one, node by node, under use
	@tests/setup test
	@for release in $(RELEASES); do tests/upgrade $$release; done

docs: ## the API reference, as HTML
	@tests/setup slow
	cargo doc --workspace --no-deps --locked
	cargo build --locked --workspace --bins --examples
	$(CARGO_TARGET_DIR)/debug/aiex-node --print-openapi > $(CARGO_TARGET_DIR)/doc/openapi.json
	cd $(CARGO_TARGET_DIR)/doc && REDOCLY_TELEMETRY=off npx --yes @redocly/cli@1.34.5 build-docs openapi.json --output http.html

screens: ## draw docs/screens anew, from a real chat in tmux
	@tests/setup slow
	cargo build --workspace --bins --examples --locked
	export AIEX_SCREENS=$$(mktemp -d); trap 'rm -r "$$AIEX_SCREENS"' EXIT; \
		cargo test --workspace --locked --test system -- ten_steps working_day; tests/screens "$$AIEX_SCREENS" docs/screens

console-pictures: ## take the pictures of the console anew, in Chromium
	@tests/setup slow
	cargo build --workspace --bins --examples --locked
	export AIEX_PICTURES=$$(mktemp -d); trap 'rm -r "$$AIEX_PICTURES"' EXIT; \
		cargo test --workspace --locked --test system -- in_chromium; \
		for name in overview session approval-phone; do cp "$$AIEX_PICTURES/$$name.png" docs/screens/console-$$name.png; done

console-assets: ## fetch htmx and uPlot anew, in the versions that node/console/assets/renew names
	node/console/assets/renew

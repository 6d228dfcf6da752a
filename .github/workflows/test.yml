# Runs `.ci/run` and `make test-app` on x86-64, `make test` on arm64, and the unit tests and a verified change on macOS.
# The runner's user is not root, so the tests on real Kubernetes pods are skipped.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      # Incremental state only takes disk space in a build that is thrown away.
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - uses: ./.github/actions/prepare-runner

      - name: Cache downloaded crates
        uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cargo/registry/index
            ~/.cargo/registry/cache
          key: cargo-${{ hashFiles('Cargo.lock') }}
          restore-keys: cargo-

      # RocksDB, the corpus and the pinned tools. The setup scripts replace whatever is out of date.
      # The target directory is left out: it exceeds the 10 GB that a repository may cache.
      - name: Restore ~/.cache/aiex
        id: tools
        uses: actions/cache/restore@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/aiex/*
            !~/.cache/aiex/target
          key: >-
            aiex-ubuntu-24.04-${{ runner.arch }}-${{ hashFiles('Cargo.lock', 'tests/setup', 'tests/installers/*',
            'tests/**/package.json', 'tests/**/requirements.txt', 'tests/security/judges/**') }}
          restore-keys: aiex-ubuntu-24.04-${{ runner.arch }}-

      # A step of its own, so that the cache is saved even if a test fails.
      - name: Install the test tools
        run: make setup

      - name: Save ~/.cache/aiex
        if: steps.tools.outputs.cache-hit != 'true' && github.ref == 'refs/heads/main'
        uses: actions/cache/save@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/aiex/*
            !~/.cache/aiex/target
          key: ${{ steps.tools.outputs.cache-primary-key }}

      - name: Run the tests
        run: .ci/run

      - name: Report disk usage
        if: ${{ !cancelled() }}
        run: df -h "$HOME"

  application:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - uses: ./.github/actions/prepare-runner

      # Ubuntu's own Elixir is too old for Phoenix.
      - name: Install Elixir
        run: |
          tests/setup test
          echo "$HOME/.cache/aiex/elixirs/1.19/bin" >> "$GITHUB_PATH"

      - name: Generate a Phoenix application
        working-directory: ${{ runner.temp }}
        run: |
          mix local.hex --force
          mix local.rebar --force
          mix archive.install hex phx_new 1.8.12 --force
          mix phx.new shop --no-install --no-version-check
          cd shop
          mix deps.get
          env MIX_ENV=test mix compile

      - run: make test-app PROJECT="$RUNNER_TEMP/shop"

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 120
    env:
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - uses: ./.github/actions/prepare-runner

      - run: make test

  # Not `make test`, whose set-up needs bubblewrap, unshare and apt-get.
  macos:
    runs-on: macos-15
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - name: Install Rust and Elixir
        run: |
          rustup toolchain install --no-self-update
          brew install elixir

      - name: Install Aiex
        id: install
        run: |
          make install
          echo "$HOME/.local/bin" >> "$GITHUB_PATH"

      - name: Make a verified change in the Seatbelt sandbox
        working-directory: ${{ runner.temp }}
        run: |
          # Apple's Git, not Homebrew's
          export PATH=/usr/bin:$PATH
          mix new price
          git -C price init
          git -C price add .
          git -C price -c user.name=CI -c user.email=ci@example.com commit -m first
          mix new shop
          cd shop
          git init
          perl -pi -e "s|# \{:dep_from_git.*|{:price, git: \"$PWD/../price\"}|" mix.exs
          mix deps.get
          echo .env >> .gitignore
          echo SECRET=1 > .env
          aiex doctor
          aiex refactor code rename-function Shop.hello/0 greet --yes
          grep 'def greet' lib/shop.ex
          aiex undo --yes
          grep 'def hello' lib/shop.ex
          aiex stop local

      - name: Run the unit tests
        if: ${{ !cancelled() && steps.install.outcome == 'success' }}
        run: |
          export AIEX_CORPUS=$RUNNER_TEMP/elixir CARGO_TARGET_DIR=$HOME/.cache/aiex/target
          git clone --depth 1 --branch v1.14.0 https://github.com/elixir-lang/elixir "$AIEX_CORPUS"
          cargo test --release --workspace --exclude aiex-bench --exclude aiex-chaos --lib --locked --no-fail-fast
          cargo test --release --workspace --exclude aiex-bench --exclude aiex-chaos --test relaunched --locked features::

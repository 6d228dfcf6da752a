# Runs `.ci/run`. The runner's user is not root, so the tests on real Kubernetes pods are skipped.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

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

      # Ubuntu 24.04 restricts user namespaces. The AppArmor profile in docs/sandbox.md exempts only
      # bubblewrap, and the tests also run `unshare`, so this disposable machine lifts the restriction.
      - name: Allow unprivileged user namespaces
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          unshare --map-root-user --net --mount true

      # Without micromamba, the suites would skip Elixir 1.18 and 1.19.
      - name: Install micromamba
        run: |
          "$CONDA/bin/conda" create --quiet --yes --prefix "$RUNNER_TEMP/micromamba" \
            --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba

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

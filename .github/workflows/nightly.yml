# What takes too long for every push: the long tests, the comparison with the last release, Elixir's main branch, and the Containerfiles.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  make:
    strategy:
      fail-fast: false
      matrix:
        target: [test-long, bench-release]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      CARGO_INCREMENTAL: "0"
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # Earlier releases are built from the history.
          fetch-depth: 0

      - uses: ./.github/actions/prepare-runner

      - run: make ${{ matrix.target }}

  # The code in the user's VM relies on private parts of Elixir. This shows a change of them before it is released.
  elixir-main:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: erlang:28
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - name: Build Elixir's main branch
        run: |
          git clone --depth 1 https://github.com/elixir-lang/elixir /opt/elixir
          make -C /opt/elixir

      - run: PATH="/opt/elixir/bin:$PATH" tests/vm test

  # On the real base images, which `make test-images` replaces with a stand-in.
  images:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - name: Build and start both images
        run: |
          docker build -f packaging/Containerfile -t localhost/aiex .
          docker build --build-arg AIEX=localhost/aiex -t localhost/aiex-worker - < packaging/Containerfile.worker
          docker run --rm localhost/aiex --version
          docker run --rm localhost/aiex-worker --version
          docker run --rm --entrypoint mix localhost/aiex-worker help hex

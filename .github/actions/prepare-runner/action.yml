name: Prepare the runner
description: Frees disk space, allows user namespaces, and installs Rust and micromamba on Ubuntu. tests/setup installs the rest.

runs:
  using: composite
  steps:
    # The target directory grows to about 25 GB, more than a hosted runner guarantees.
    - name: Free disk space
      if: runner.environment == 'github-hosted'
      shell: bash
      run: |
        sudo rm -rf /usr/local/lib/android /usr/share/dotnet /usr/share/swift /usr/local/.ghcup /opt/hostedtoolcache/CodeQL
        docker image prune --all --force > /dev/null
        df -h "$HOME"

    # Ubuntu 24.04 restricts user namespaces. The AppArmor profile in docs/sandbox.md exempts only
    # bubblewrap, and the tests also run `unshare`, so this disposable machine lifts the restriction.
    - name: Allow unprivileged user namespaces
      shell: bash
      run: |
        sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
        unshare --map-root-user --net --mount true

    # Without micromamba, the suites would skip Elixir 1.18 and 1.19. Only the x86-64 runners have conda.
    - name: Install micromamba
      if: runner.arch == 'X64'
      shell: bash
      run: |
        "$CONDA/bin/conda" create --quiet --yes --prefix "$RUNNER_TEMP/micromamba" \
          --override-channels --channel conda-forge micromamba=2.9.0
        sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba

    - name: Install the toolchain of rust-toolchain.toml
      shell: bash
      run: rustup toolchain install --no-self-update

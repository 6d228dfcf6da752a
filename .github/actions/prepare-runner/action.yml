name: Prepare the runner
description: Frees disk space and installs the Rust toolchain. tests/setup installs the rest.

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

    - name: Install the toolchain of rust-toolchain.toml
      shell: bash
      run: rustup toolchain install --no-self-update

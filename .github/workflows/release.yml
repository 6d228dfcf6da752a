# On a tag vVERSION: runs `make release` on x86-64 and arm64, pushes the x86-64 image to ghcr.io/OWNER/REPOSITORY:VERSION
# and publishes the files as a GitHub release. Nothing is published unless the tests pass on that commit.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yml
    permissions:
      contents: read

  # Pods and images need root, and the soaks may outlast a job: `make release-check` runs those before the tag.
  release-check:
    strategy:
      fail-fast: false
      matrix:
        target: [test-long, upgrade, chaos, test-keycloak, demo, docs, coverage, advisories]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    permissions:
      contents: read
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

  # Runs the build scripts of dependencies, so its token is read-only. It restores no cache, so
  # nothing from an earlier run can end up in a release.
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # Debian 12, the oldest supported system: programs may need the glibc that they were linked with.
    container: rust:1.95-bookworm
    timeout-minutes: 180
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false

      - name: Check that the tag matches Cargo.toml
        run: |
          version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag must be v$version, the version in Cargo.toml."
            exit 1
          fi

      - name: Build the release
        run: |
          git config --global --add safe.directory "$PWD"
          rustup toolchain install --no-self-update
          make release DIST="$PWD/target/dist"

      - name: Install it and check the library versions that it needs
        run: |
          sh target/dist/install.sh target/dist target/installed
          packaging/library_versions --check target/installed/bin/*

      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: dist-${{ runner.arch }}
          path: target/dist
          if-no-files-found: error
          retention-days: 7

  image:
    needs: [test, release-check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist-X64

      - name: Push the image
        env:
          TOKEN: ${{ github.token }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry-auth.json
        run: |
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          # Image names must be lowercase.
          skopeo copy --retry-times 3 "docker-archive:aiex-$version-image.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"

  # Last, so that a release is never announced without its image.
  publish:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist-X64

      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist-ARM64
          path: ${{ runner.temp }}/arm64

      - name: Add the packages for arm64
        run: |
          cp "$RUNNER_TEMP"/arm64/{*-aarch64-*,*_arm64.deb} .
          grep -e -aarch64- -e _arm64.deb "$RUNNER_TEMP/arm64/SHA256SUMS" >> SHA256SUMS

      - name: Publish the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          options=(--verify-tag --title "Aiex $version")
          options+=(--notes "See the [changelog]($changelog). Container image: \`ghcr.io/${GITHUB_REPOSITORY,,}:$version\`.")
          if [[ $version == *-* ]]; then options+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${options[@]}" ./*

#!/bin/sh
# Installs Aiex from a release, for the current user. Run it again to upgrade.
# Only the last line acts, so a download of this script that was cut short does nothing.
set -eu

usage() {
  echo "usage: sh install.sh RELEASE [PREFIX]
  RELEASE  the https:// address or the directory that holds a release's SHA256SUMS and archives
  PREFIX   where bin/ and share/ go; default: ~/.local"
}

main() {
  case ${1:-} in -h | --help) usage; exit ;; esac
  case $# in 1 | 2) ;; *) usage >&2; exit 2 ;; esac
  for argument; do
    case $argument in '' | -*) usage >&2; exit 2 ;; esac
  done
  release=${1%/}
  prefix=${2:-$HOME/.local}
  case $prefix in /*) ;; *) prefix=$PWD/$prefix ;; esac

  prepare_prefix
  fetch SHA256SUMS
  choose_archive
  fetch "$archive"
  verify
  unpack
  replace_files
  echo "installed $("$prefix/bin/aiex" --version) in $prefix/bin"
  case :$PATH: in
  *":$prefix/bin:"*) ;;
  *) echo "now run, and add to your shell's profile: export PATH=\"$prefix/bin:\$PATH\"" ;;
  esac
}

fail() {
  printf 'error: %s\nhint: %s\n' "$1" "$2" >&2
  exit 1
}

need() {
  command -v "$1" >/dev/null || fail "$1 is missing" "install it, then run this again"
}

# Works beside the programs: /tmp may forbid running them, and a rename needs one file system.
prepare_prefix() {
  work=$(mkdir -p "$prefix/bin" && mktemp -d "$prefix/bin/.aiex-install.XXXXXX") ||
    fail "cannot write to $prefix/bin" "give a directory of your own as the second argument"
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM
}

fetch() {
  case $release in
  http://*@*) fail "an http:// address may not have a user or password" "use HTTPS" ;;
  https://* | http://127.0.0.1:* | http://localhost:*)
    need curl
    curl --fail --silent --show-error --location --proto-redir =https --retry 2 \
      --connect-timeout 30 --speed-time 60 --output "$work/$1" "$release/$1" ;;
  *://*) fail "$release is not an https:// address" "use HTTPS, or download the files and give their directory" ;;
  *) cp "$release/$1" "$work/$1" ;;
  esac || fail "cannot get $release/$1" "check the address; on GitHub it ends in /releases/download/vVERSION"
}

choose_archive() {
  platform=$(uname -m | sed s/arm64/aarch64/)-$(uname -s | sed 's/Linux/linux-gnu/; s/Darwin/apple-darwin/')
  grep -Eq '^[0-9a-f]{64} ' "$work/SHA256SUMS" ||
    fail "$release/SHA256SUMS is not a list of checksums" "if the address needs a login, download the files and give their directory"
  grep -E "^[0-9a-f]{64}  aiex-[0-9A-Za-z.+-]+-$platform\.tar\.gz\$" "$work/SHA256SUMS" > "$work/chosen" ||
    fail "this release has no archive for $platform" "build from source with: make install"
  [ "$(grep -c . "$work/chosen")" = 1 ] ||
    fail "SHA256SUMS lists several archives for $platform" "give the address of a single release"
  read -r expected archive < "$work/chosen"
}

verify() {
  if command -v sha256sum >/dev/null; then
    actual=$(sha256sum < "$work/$archive")
  else
    need shasum
    actual=$(shasum -a 256 < "$work/$archive")
  fi
  [ "${actual%% *}" = "$expected" ] ||
    fail "$archive does not match its checksum; nothing was installed" "try again; if it fails again, tell the release's publisher"
}

unpack() {
  need tar
  tar -xzof "$work/$archive" -C "$work" ||
    fail "cannot unpack $archive; nothing was installed" "check that gzip is installed and that $prefix has free space"
  files=$work/${archive%.tar.gz}
  for program in aiex aiex-node; do
    "$files/bin/$program" --version >/dev/null ||
      fail "$program does not start on this system; nothing was installed" \
        "see the release's aiex-*-requirements.txt for the libraries it needs, or build from source with: make install"
  done
}

# A running program can be replaced by a rename, but not overwritten.
replace_files() {
  { mkdir -p "$prefix/share" && cp -R "$files/share/." "$prefix/share/" && mv -f "$files"/bin/* "$prefix/bin/"; } ||
    fail "cannot write to $prefix; the installation is incomplete" "check its permissions and free space, then run this again"
}

main "$@"

#!/bin/sh
# Takhin @VERSION@ for @TARGET@, as a self-extracting executable. On first run, the archive after this
# script is extracted into a per-user cache directory that is named after the archive's hash.
# `--unpack DIRECTORY` extracts it for all users instead, who then run DIRECTORY/takhin.
set -eu

fail() {
  echo "takhin: $1" >&2
  exit "${2:-1}"
}

# The shell runs an empty file successfully, so the files must not merely exist.
is_intact() { [ -e "$home/complete" ] && [ -s "$home/deno" ] && [ -s "$home/dist/main.js" ]; }

# The lock proves that partial directories are the remains of a crash. macOS has no flock.
lock_base() {
  exec 9<"$base"
  if flock 9 2>/dev/null; then rm -rf "$base"/.takhin-partial.*; fi
}

# Extracts into $new, a temporary directory in $base, and gives the files mode $1.
extract() {
  full="$base is full or read-only; free 120 MB there, or $remedy"
  new=$(mktemp -d "$base/.takhin-partial.XXXXXX") || fail "cannot write to $base; free 120 MB there, or $remedy"
  trap 'rm -rf "$new"' EXIT
  trap 'exit 1' HUP INT TERM
  touch "$new/pending" && chmod u+x "$new/pending" || fail "$full"
  [ -x "$new/pending" ] || fail "cannot execute programs in $base (mounted noexec?); $remedy"
  # A pipeline's status omits that of gzip, which verifies the checksum.
  errors=$(tail -c +@OFFSET@ "$0" | { gzip -dc && rm "$new/pending"; } | tar -xmof - -C "$new" 2>&1) &&
    [ ! -e "$new/pending" ] && [ -e "$new/complete" ] || {
    # On a full disk, tar reports every file.
    echo "$errors" | sed -n 1p >&2
    fail "failed to extract: this file is corrupt or $base is full; copy the file again or free disk space"
  }
  chmod -R "$1" "$new"
  "$new/deno" --version >/dev/null || fail "cannot run $new/deno; it needs a @TARGET@ system, and a mount without noexec"
  # Otherwise the rename that follows could reach the disk before the contents.
  sync -f "$new" || fail "$full"
}

publish() {
  mv "$new" "$home" || is_intact || fail "cannot create $home; $remedy"
  # If another process extracted the same archive first, this copy was moved into that one.
  rm -rf "${home:?}/${new##*/}"
}

fill_cache() (
  umask 077
  mkdir -p "$base" || fail "cannot write to $base; $remedy"
  # In a world-writable directory, another user may have created it first.
  [ -O "$base" ] || fail "$base is owned by another user; $remedy"
  lock_base
  if [ -e "$home" ] && ! is_intact; then rm -rf "$home"; fi
  if is_intact; then return; fi
  extract go=
  publish
)

case $#:${1:-} in 1:--unpack=*) set -- --unpack "${1#*=}" ;; esac
if [ "${1:-}" = --unpack ]; then
  [ $# -eq 2 ] && [ -n "$2" ] && [ "${2#-}" = "$2" ] || fail "usage: $0 --unpack DIRECTORY" 2
  home=${2%/} base=$(dirname "$2") remedy="choose another directory"
  if [ -e "$2" ]; then
    [ ! "$2" -ef . ] && rmdir "$2" || fail "cannot replace $2; choose a directory that does not exist" 2
  fi
  umask 022
  mkdir -p "$base" || fail "cannot write to $base; $remedy"
  lock_base
  extract u=rwX,go=rX
  publish
  sync -f "$home"
  exit
fi

if [ -n "${XDG_CACHE_HOME:-}" ]; then
  base=$XDG_CACHE_HOME/takhin
elif [ -n "${HOME:-}" ] && [ -w "$HOME" ]; then
  base=$HOME/.cache/takhin
else
  base=${TMPDIR:-/tmp}/takhin-$(id -u)
fi
home=$base/@HASH@ remedy="set XDG_CACHE_HOME to another directory"

is_intact || fill_cache
[ -O "$home" ] || fail "$home is owned by another user; $remedy"

export DENO_DIR="$home/cache"
@RUN@

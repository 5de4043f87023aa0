#!/bin/sh
# Takhin @VERSION@ for @TARGET@, as a self-extracting executable. On first run, the archive after this
# script is extracted into a per-user cache directory that is named after the archive's hash.
set -eu

fail() {
  echo "takhin: $1" >&2
  exit 1
}

if [ -n "${XDG_CACHE_HOME:-}" ]; then
  base=$XDG_CACHE_HOME/takhin
elif [ -n "${HOME:-}" ] && [ -w "$HOME" ]; then
  base=$HOME/.cache/takhin
else
  base=${TMPDIR:-/tmp}/takhin-$(id -u)
fi
home=$base/@HASH@

# Extracts into a temporary directory and renames it, so that no process sees a partial result.
unpack() (
  umask 077
  mkdir -p "$base" || fail "cannot write to $base; set XDG_CACHE_HOME to another directory"
  # In a world-writable directory, another user may have created it first.
  [ -O "$base" ] || fail "$base is owned by another user; set XDG_CACHE_HOME to another directory"
  new=$(mktemp -d "$base/new.XXXXXX")
  trap 'rm -rf "$new"' EXIT
  tail -c +@OFFSET@ "$0" | gzip -dc | tar -xf - -C "$new" && [ -e "$new/complete" ] ||
    fail "failed to extract: this file is corrupt or $base is full; copy the file again or free disk space"
  "$new/deno" --version >/dev/null ||
    fail "cannot execute programs in $base (mounted noexec?); set XDG_CACHE_HOME to another directory"
  if ! mv "$new" "$home" || [ -d "$home/${new##*/}" ]; then
    rm -rf "$home/${new##*/}" # Another process extracted the same archive concurrently.
  fi
)

[ -d "$home" ] || unpack
[ -O "$home" ] || fail "$home is owned by another user; set XDG_CACHE_HOME to another directory"

export DENO_DIR="$home/cache" DENO_NO_UPDATE_CHECK=1
exec "$home/deno" run @FLAGS@ "$home/dist/main.js" "$@"

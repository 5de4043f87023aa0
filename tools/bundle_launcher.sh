#!/bin/sh
# Runs Takhin @VERSION@ from the directory of this file, which may be read-only. Links to it work.
set -eu

self=$(readlink -f "$0")
home=${self%/*}

# Deno caches compiled code there if it can. Users must not share that cache.
export DENO_DIR="${XDG_CACHE_HOME:-${HOME:-$home}/.cache}/takhin/deno"
@RUN@

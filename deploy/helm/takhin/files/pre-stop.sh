#!/bin/sh
# Waits up to $1 seconds for the other nodes to be in sync. A StatefulSet waits for the pods that it has updated, but not
# for one that fails meanwhile.
set -eu

[ ! -e /run/takhin/held ] || exit 0

# After `helm uninstall`, all nodes stop, and cannot find each other. A DNS outage must not look like that.
is_uninstalled() {
  ! getent hosts "$POD_DOMAIN." && getent hosts "kubernetes.default.svc.${POD_DOMAIN#*.*.svc.}." &&
    ! getent hosts "$POD_DOMAIN."
} >/dev/null

takhin cluster wait --timeout "$1" &
while kill -0 $! 2>/dev/null; do
  if is_uninstalled; then
    kill $!
    exit 0
  fi
  sleep 2
done
wait $!

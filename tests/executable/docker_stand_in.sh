#!/bin/sh
# Stands in for Docker's command line in image_test.ts, and rejects whatever it does not know. It is
# copied to a directory with the "image": a file `takhin` that runs Takhin, and a file `user` with the
# user ID. A container is a local process, and a volume is a directory.
set -eu
state=$(dirname "$0")

unsupported() {
  echo "unsupported: $*" >&2
  exit 125
}

run() {
  name=""
  while :; do
    value=${1#*=}
    case $1 in
      --name=*) name=$value ;;
      --publish=*:9092) export TAKHIN_LISTENERS="PLAINTEXT://${value%:*}" ;;
      --publish=*:8080) export TAKHIN_HTTP_ADDRESS="${value%:*}" ;;
      --volume=*:/var/lib/takhin/data) export TAKHIN_LOG_DIRS="$state/${value%%:*}" ;;
      --rm | --stop-timeout=* | --env=TAKHIN_HTTP_ADDRESS=0.0.0.0:8080) ;;
      --env=*) export "${value?}" ;;
      -*) unsupported "$1" ;;
      *) break ;;
    esac
    shift
  done
  shift
  if [ $# -eq 0 ]; then
    echo "$$ $TAKHIN_HTTP_ADDRESS" >"$state/$name"
    set -- start --set takhin.registry.address= --set takhin.proxy.address= \
      --set takhin.connect.address=
  fi
  exec "$state/takhin" "$@"
}

case $* in
  "run "*) shift && run "$@" ;;
  "exec "*" id -u") cat "$state/user" ;;
  "exec "*" curl "*)
    read -r _ address <"$state/$2"
    exec curl "$4" "$5" "$6" "http://$address${7#*:8080}"
    ;;
  "stop "*)
    read -r pid _ <"$state/$2"
    kill -TERM "$pid"
    ;;
  # The caller kills the process, which is its child.
  "rm --force "* | "rm --volumes "*) rm -f "$state/$3" ;;
  "volume rm --force "*) rm -rf "${state:?}/$4" ;;
  "create "*) touch "$state/created" && echo created ;;
  "cp created:/usr/local/libexec/takhin/takhin "*) cp "$state/takhin" "$3" ;;
  *) unsupported "$@" ;;
esac

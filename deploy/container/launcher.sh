#!/bin/sh
# Every command of the container image is a link to this script, which acts on its own name.
set -eu

program=/usr/local/libexec/takhin/program/takhin

name=${0##*/}
case ${name%.sh} in
  takhin) exec "$program" "$@" ;;
  run) exec "$program" start --config /etc/takhin/container.properties "$@" ;;
  entrypoint)
    # Kafka's images run any program as their command. None of these names is a Takhin command.
    case ${1:-} in
      */* | takhin | sh | bash | env | sleep | tail | nc | curl | cub | kafka-*) exec "$@" ;;
      *) exec "$program" "$@" ;;
    esac
    ;;
  *) exec "$program" --kafka-tool "${name%.sh}" "$@" ;;
esac

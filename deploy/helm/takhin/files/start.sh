#!/bin/sh
# Completes the chart's configuration with the values of this pod, and starts the node unless the pod is held.
set -eu
umask 077
export LC_ALL=C

users=/etc/takhin/users
run=/run/takhin
# The CLI profile of `kubectl exec` and of the preStop hook.
profile=$run/profiles/pod.properties

fail() {
  echo "takhin: $1" >&2
  exit 2
}

# Passwords become part of JAAS entries, a list and config values, in which these characters are syntax.
check_password() {
  [ -s "$users/$1" ] || fail "the Secret in auth.existingSecret needs a password for $1"
  invalid=$(tr -d '!-~' <"$users/$1" | wc -c)
  reserved=$(tr -dc '";{\134' <"$users/$1" | wc -c)
  [ $((invalid + reserved)) -eq 0 ] ||
    fail "the password of $1 must be ASCII without spaces, line breaks, double quotes, semicolons, backslashes or {"
}

id=${POD_NAME##*-}
host=$POD_NAME.$POD_DOMAIN
roles=broker
listeners=CLIENT://0.0.0.0:9092,INTERNAL://0.0.0.0:9094
advertised=CLIENT://$host:9092,INTERNAL://$host:9094
if [ "$id" -lt "$CONTROLLERS" ]; then
  roles=broker,controller
  listeners=$listeners,CONTROLLER://0.0.0.0:9093
  advertised=$advertised,CONTROLLER://$host:9093
fi

if [ -n "${POD_EXTERNAL_TYPE:-}" ]; then
  if [ -n "${POD_EXTERNAL_HOSTS:-}" ]; then
    external_host=$(echo "$POD_EXTERNAL_HOSTS," | cut -d , -f $((id + 1)))
  else
    external_host=$(echo "$POD_EXTERNAL_HOST" | sed "s/{id}/$id/g")
  fi
  [ -n "$external_host" ] || fail "broker $id has no external address; add one to external.hosts"
  case $external_host in *:*) external_host="[$external_host]" ;; esac
  external_port=$POD_EXTERNAL_PORT
  [ "$POD_EXTERNAL_TYPE" != NodePort ] || external_port=$((external_port + id))
  listeners=$listeners,EXTERNAL://0.0.0.0:9095
  advertised=$advertised,EXTERNAL://$external_host:$external_port
fi

printf '%s\n' "$POD_SERVER_CONFIG" >"$run/server.yaml"
cat >>"$run/server.yaml" <<EOF
node.id: $id
process.roles: $roles
listeners: $listeners
advertised.listeners: $advertised
EOF
mkdir -p "${profile%/*}"
printf '%s\n' "$POD_CLIENT_CONFIG" "bootstrap.servers=$host:9094" >"$profile"

if [ -f "$run/rack" ]; then
  echo "broker.rack: \"$(cat "$run/rack")\"" >>"$run/server.yaml"
fi

if [ -d "$users" ]; then
  check_password node
  check_password admin
  initial_users=
  for file in "$users"/*; do
    name=${file##*/}
    [ "$name" != node ] || continue
    check_password "$name"
    initial_users="$initial_users$name:\${dir:$users:$name};"
  done
  echo "initial.users: \"$initial_users\"" >>"$run/server.yaml"
  printf 'sasl.jaas.config=%s required username="node" password="%s";\n' \
    org.apache.kafka.common.security.plain.PlainLoginModule "$(cat "$users/node")" >>"$profile"
fi

rm -f "$run/held"
case ,$(printf %s "${HELD_PODS:-}" | tr -s '[:space:]' ,), in
  *,"$POD_NAME",*)
    touch "$run/held"
    # Process 1 ignores the signals that it does not handle.
    trap 'exit 0' TERM
    echo "takhin: this pod is held; to start its node, remove it from the ConfigMap ${POD_NAME%-*}-hold, and delete the pod"
    sleep infinity &
    wait
    exit 1
    ;;
esac

unset POD_SERVER_CONFIG POD_CLIENT_CONFIG
exec takhin start --config "$run/server.yaml"

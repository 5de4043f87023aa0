#!/bin/sh
# Saves the label $RACK_LABEL of the pod's Kubernetes node, which start.sh uses as broker.rack.
set -eu

credentials=/etc/takhin/kubernetes
host=$KUBERNETES_SERVICE_HOST
case $host in *:*) host="[$host]" ;; esac

node=$(
  echo "Authorization: Bearer $(cat "$credentials/token")" |
    curl --fail --silent --show-error --max-time 30 --cacert "$credentials/ca.crt" --header @- \
      "https://$host:$KUBERNETES_SERVICE_PORT/api/v1/nodes/$NODE_NAME?pretty=true"
)

# The API server indents its JSON, and neither label names nor values can contain quotes.
rack=$(printf '%s\n' "$node" | awk -F '"' '
  /^    "labels": [{]$/ { inLabels = 1; next }
  /^    [}]/ { inLabels = 0 }
  inLabels && $2 == ENVIRON["RACK_LABEL"] { print $4 }
')
if [ -z "$rack" ]; then
  echo "node $NODE_NAME has no label $RACK_LABEL; add it, or change rack.nodeLabel" >&2
  exit 2
fi
echo "$rack" >/run/takhin/rack

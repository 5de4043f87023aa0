# The guide to this chart is docs/operate/kubernetes.md.

# The name of the objects (default: RELEASE-takhin), or only its second part. Neither can change
# after the installation.
fullnameOverride: ""
nameOverride: ""

image:
  # Required: the image that you built from deploy/Containerfile.
  repository: ""
  # Default: the chart's appVersion. Quote a tag such as "1.0" or "007", which YAML reads as a number.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of nodes. A node's ID is its pod's ordinal. Decommission a broker before you scale it away.
replicas: 3
# The first nodes are also controllers. This number cannot change after the installation.
controllers: 3
# It cannot change after the installation. By default, `helm install` generates one. `helm template`
# derives it from the namespace and the release name, so set it for a new installation with Argo CD.
clusterId: ""
clusterDomain: cluster.local

# Broker configs for all nodes, with flat keys such as `num.partitions: 6`. A value can refer to
# `extraEnv` as ${env:NAME}, and to a file in `extraVolumes` as ${dir:DIRECTORY:FILE}. Secrets must,
# because the values appear in the pods' specs. Quote numbers of 16 digits or more, which Helm may round.
config: {}

# An upgrade cannot change these. The guide shows how to enlarge the volumes.
storage:
  size: 20Gi
  # Default: the cluster's default storage class.
  className: ""

tls:
  # A Secret with tls.crt, tls.key and ca.crt, such as one from cert-manager. It enables TLS for
  # clients, nodes and the console.
  existingSecret: ""
  # The CAs to trust instead of that Secret's ca.crt, as PEM in one key of a ConfigMap or a Secret,
  # such as the target of a trust-manager Bundle. It can list the old and the new CA together.
  trustBundle:
    configMap: ""
    secret: ""
    key: ca.crt

auth:
  # A Secret whose keys are user names and whose values are passwords. It enables SASL and ACLs.
  # It needs the keys `admin`, and `node`, which the nodes use for each other. Passwords must be
  # ASCII without whitespace, ", ;, { or \.
  existingSecret: ""
  superUsers: [admin]
  # Allows `auth` without `tls`. The nodes then send their super user's password unencrypted, so
  # set it only if the pod network is encrypted, as by a service mesh.
  allowPlaintext: false

external:
  # Adds a listener, and one Service per broker, for clients outside Kubernetes. It requires `tls`
  # and `auth`.
  enabled: false
  # NodePort or LoadBalancer.
  type: NodePort
  # The host that each broker advertises. {id} is its ID, as in kafka-{id}.example.org.
  # Default for NodePort: the IP address of the pod's Kubernetes node.
  host: ""
  # Instead of `host`: one name or IP address per broker, in the order of their IDs.
  hosts: []
  # NodePort: a broker's port is this number plus its ID. A second release needs other ports.
  firstNodePort: 30010
  # LoadBalancer: the port of every load balancer.
  port: 9095
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # The Services' externalTrafficPolicy. Local preserves the clients' IP addresses.
  trafficPolicy: Cluster
  # For each Service. {id} and {host} in a value are replaced.
  annotations: {}
  # The chart rejects external access without TLS or authentication, with `extraEnv` that replaces
  # its listeners or authorizer, or with unsigned OAuth tokens. It cannot inspect Secrets. This turns
  # those checks off; without `auth`, anyone who can reach a broker then has full access.
  allowInsecure: false

rack:
  # A label of the Kubernetes nodes, such as topology.kubernetes.io/zone. Pods are spread over its
  # values, and each broker uses its node's value as broker.rack. It adds a ClusterRole that can get nodes.
  nodeLabel: ""
  # The init container that reads the label. It needs sh, curl and awk. Only it gets credentials for
  # the Kubernetes API.
  image: curlimages/curl:8.12.1

rollingUpdate:
  # A pod that is not in the ISR of all its partitions after this time is restarted.
  inSyncTimeoutSeconds: 21600
  # Before a node stops, it waits up to this long for the other nodes to be in sync. 0 disables it.
  preStopTimeoutSeconds: 120
  # The time for a node to hand over its partitions and fsync its logs.
  shutdownTimeoutSeconds: 120

podDisruptionBudget:
  enabled: true

# With limits.memory, a node stops a connector's worker before the pod exceeds it.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

serviceAccount:
  # For workload identity, such as access to the object store of tiered storage.
  annotations: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Default: prefer a different Kubernetes node for each pod.
affinity: {}
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Three nodes that tolerate the failure of any one. See docs/operate/containers.md.
#   Clients on the host:            127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094
#   Clients in the Compose network: takhin-1:19092,takhin-2:19092,takhin-3:19092
#   Console:                        http://127.0.0.1:8080, 8090 and 8100
#   Kafka Connect:                  http://127.0.0.1:8083, 8093 and 8103
name: takhin-cluster

# A new cluster needs all three nodes to become healthy, so none may depend on another.
x-node: &node
  image: ${TAKHIN_IMAGE:-takhin}
  restart: unless-stopped
  stop_grace_period: 1m
  healthcheck:
    test: [CMD, curl, -fsS, "http://127.0.0.1:8080/health/ready"]
    interval: 5s
    timeout: 5s
    retries: 12
    start_period: 1m

x-environment: &environment
  TAKHIN_CLUSTER_ID: ${CLUSTER_ID:-dGFraGluLWNvbXBvc2UtMw}
  TAKHIN_PROCESS_ROLES: broker,controller
  TAKHIN_CONTROLLER_QUORUM_VOTERS: 1@takhin-1:19093,2@takhin-2:19093,3@takhin-3:19093
  TAKHIN_CONTROLLER_LISTENER_NAMES: CONTROLLER
  TAKHIN_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:19093
  TAKHIN_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  TAKHIN_INTER_BROKER_LISTENER_NAME: INTERNAL
  TAKHIN_HTTP_ADDRESS: 0.0.0.0:8080
  TAKHIN_CONNECT_ADDRESS: 0.0.0.0:8083
  TAKHIN_HTTP_AUTH: required
  # The HOST listener advertises addresses that commands inside a container cannot reach.
  TAKHIN_BOOTSTRAP_SERVERS: 127.0.0.1:19092

# The Kafka listeners have no authentication, so their ports are published only to this machine.
services:
  takhin-1:
    <<: *node
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:8080:8080
      - 127.0.0.1:8083:8083
    environment:
      <<: *environment
      TAKHIN_NODE_ID: "1"
      TAKHIN_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,INTERNAL://takhin-1:19092,CONTROLLER://takhin-1:19093
    volumes:
      - data-1:/var/lib/takhin/data

  takhin-2:
    <<: *node
    ports:
      - 127.0.0.1:9093:9092
      - 127.0.0.1:8090:8080
      - 127.0.0.1:8093:8083
    environment:
      <<: *environment
      TAKHIN_NODE_ID: "2"
      TAKHIN_ADVERTISED_LISTENERS: HOST://127.0.0.1:9093,INTERNAL://takhin-2:19092,CONTROLLER://takhin-2:19093
    volumes:
      - data-2:/var/lib/takhin/data

  takhin-3:
    <<: *node
    ports:
      - 127.0.0.1:9094:9092
      - 127.0.0.1:8100:8080
      - 127.0.0.1:8103:8083
    environment:
      <<: *environment
      TAKHIN_NODE_ID: "3"
      TAKHIN_ADVERTISED_LISTENERS: HOST://127.0.0.1:9094,INTERNAL://takhin-3:19092,CONTROLLER://takhin-3:19093
    volumes:
      - data-3:/var/lib/takhin/data

volumes:
  data-1:
  data-2:
  data-3:

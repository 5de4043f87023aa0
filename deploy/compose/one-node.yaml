# One node for development. See docs/operate/containers.md.
#   Clients on the host:            127.0.0.1:9092
#   Clients in the Compose network: takhin:19092
#   Console:                        http://127.0.0.1:8080
#   Kafka Connect:                  http://127.0.0.1:8083
name: takhin

services:
  takhin:
    image: ${TAKHIN_IMAGE:-takhin}
    restart: unless-stopped
    stop_grace_period: 1m
    # The Kafka listeners have no authentication, so only this machine may reach them.
    ports:
      - 127.0.0.1:9092:9092
      - 127.0.0.1:8080:8080
      - 127.0.0.1:8083:8083
    environment:
      TAKHIN_LISTENERS: HOST://:9092,INTERNAL://:19092
      TAKHIN_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,INTERNAL://takhin:19092
      TAKHIN_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT
      TAKHIN_INTER_BROKER_LISTENER_NAME: INTERNAL
      TAKHIN_HTTP_ADDRESS: 0.0.0.0:8080
      TAKHIN_CONNECT_ADDRESS: 0.0.0.0:8083
      TAKHIN_HTTP_AUTH: required
    volumes:
      - data:/var/lib/takhin/data
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1:8080/health/ready"]
      interval: 5s
      timeout: 5s
      retries: 12
      start_period: 1m

volumes:
  data:

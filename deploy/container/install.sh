#!/bin/sh
# Creates the image's user, directories and commands. The Containerfile runs it as root.
set -eu

launcher=/usr/local/libexec/takhin/launcher.sh

link() {
  mkdir -p "$(dirname "$1")"
  ln -s "$launcher" "$1"
}

useradd --uid 10001 --shell /usr/sbin/nologin --home-dir /var/lib/takhin --create-home takhin
chmod 755 /var/lib/takhin

# Group 0 covers a user ID that is given without a group.
install -d -o takhin -g 0 -m 775 /var/lib/kafka /bitnami /bitnami/kafka /opt/bitnami/kafka/config
# A new volume inherits the owner and mode of its mount point, and must work with any user and group.
install -d -o takhin -g 0 -m 1777 /var/lib/takhin/data /var/lib/takhin/remote /var/lib/kafka/data \
  /bitnami/kafka/data /tmp/kraft-combined-logs /tmp/kafka-logs

# The defaults are in a file, so that variables override them. With --set they would not.
mkdir /etc/takhin
cat >/etc/takhin/container.properties <<'END'
listeners=PLAINTEXT://0.0.0.0:9092
END

# Testcontainers and Compose commands edit these scripts of Confluent's image, also with `sed -i`.
confluent=/etc/confluent/docker
install -d -o takhin -g 0 -m 775 "$confluent"
script() {
  name=$1
  shift
  printf '%s\n' '#!/bin/bash' "$@" >"$confluent/$name"
  chown takhin:0 "$confluent/$name"
  chmod 775 "$confluent/$name"
}
script bash-config 'set -e'
script configure 'set -e'
script ensure 'set -e'
script launch 'exec /etc/kafka/docker/run "$@"'
script run 'set -e' "$confluent/configure" "$confluent/ensure" "exec $confluent/launch \"\$@\""
install -d -o takhin -g 0 -m 775 /etc/kafka/secrets
# Testcontainers for Python and Node.js write this file in the working directory.
install -o takhin -g 0 -m 664 /dev/null /zookeeper.properties

link /usr/local/bin/takhin
link /usr/local/libexec/takhin/entrypoint

# Compose files call these scripts and tools of the Apache, Confluent and Bitnami images by path.
for script in /etc/kafka/docker/run /run.sh /entrypoint.sh \
  /opt/bitnami/scripts/kafka/run.sh /opt/bitnami/scripts/kafka/entrypoint.sh; do
  link "$script"
done
link /usr/bin/cub
link /usr/bin/zookeeper-server-start
for tool in topics broker-api-versions cluster acls configs console-consumer console-producer \
  consumer-groups metadata-quorum server-start storage; do
  link "/usr/bin/kafka-$tool"
  for directory in /usr/bin /opt/kafka/bin /opt/bitnami/kafka/bin; do
    link "$directory/kafka-$tool.sh"
  done
done

"""Produces consecutive numbers with librdkafka's idempotent producer, until its input closes.

feeder.py HOST:PORT PARTITIONS TOPIC...

Each number goes to every partition of every topic. It prints each number that it has sent, and exits with 0
only if all records were acknowledged. `expectedKey` in load.ts has the same rule for the keys.
"""

import json
import os
import select
import sys

from confluent_kafka import KafkaException, Producer

INTERVAL_SECONDS = 0.5
KEY_CYCLE = 5

bootstrap, partitions, *topics = sys.argv[1:]


def delivered(error, _message):
    if error is not None:
        raise KafkaException(error)


producer = Producer({
    **json.loads(os.environ.get("COMPAT_CLIENT_SECURITY", "{}")),
    "bootstrap.servers": bootstrap,
    "enable.idempotence": True,
    "message.timeout.ms": 0,
    "reconnect.backoff.max.ms": 500,
    "on_delivery": delivered,
})
number = 0
while not select.select([sys.stdin], [], [], INTERVAL_SECONDS)[0]:
    key = f"unique-{number}" if number % KEY_CYCLE == 0 else f"repeated-{number % KEY_CYCLE}"
    for topic in topics:
        for partition in range(int(partitions)):
            producer.produce(topic, str(number), key, partition)
    producer.poll(0)
    print(number, flush=True)
    number += 1
producer.flush()

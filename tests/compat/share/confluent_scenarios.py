"""Runs scenarios with librdkafka's share consumer concurrently.

Each scenario has a topic and a share group. Prints one line per scenario: its name, a tab, and its
observations. A record is shown as VALUE#DELIVERY_COUNT.

Usage: confluent_scenarios.py BOOTSTRAP
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)

BOOTSTRAP = {"bootstrap.servers": sys.argv[1]}
EXPLICIT = {"share.acknowledgement.mode": "explicit"}
TIMEOUT_S = 60


class Context:
    def __init__(self, name):
        self.name = f"confluent-{name}"
        self.observed = []

    def create(self, group_configs, *values):
        """Configures the group, and creates its topic with the values in one batch."""
        admin = AdminClient(BOOTSTRAP)
        entries = [
            ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
            for name, value in {"share.auto.offset.reset": "earliest", **group_configs}.items()
        ]
        group = ConfigResource(ConfigResource.Type.GROUP, self.name, incremental_configs=entries)
        admin.incremental_alter_configs([group])[group].result()
        admin.create_topics([NewTopic(self.name, 1, 1)])[self.name].result()
        self.produce(*values)

    def produce(self, *values):
        producer = Producer({**BOOTSTRAP, "linger.ms": 30_000})
        # With the metadata loaded, the records cannot be split between batches.
        producer.list_topics(self.name, TIMEOUT_S)
        for value in values:
            producer.produce(self.name, value, partition=0)
        producer.flush(TIMEOUT_S)

    def consumer(self, configs):
        consumer = ShareConsumer({**BOOTSTRAP, "group.id": self.name, **configs})
        consumer.subscribe([self.name])
        return closing(consumer)

    def poll(self, consumer):
        """Polls until there are records."""
        deadline = time.monotonic() + TIMEOUT_S
        while not (records := list(consumer.poll(0.1))):
            if time.monotonic() > deadline:
                raise TimeoutError(f"no records after {TIMEOUT_S} s")
        self.observed.append(" ".join(
            str(each.error() or f"{each.value().decode()}#{each.delivery_count()}") for each in records
        ))
        return records

    def commit(self, consumer):
        self.observed += [f"commit {error}" for error in consumer.commit_sync().values() if error]


def implicit(context):
    context.create({}, "a", "b", "c")
    with context.consumer({}) as consumer:
        context.poll(consumer)
        context.produce("d")
        context.poll(consumer)
        context.commit(consumer)
    context.produce("e")
    with context.consumer({}) as consumer:
        context.poll(consumer)


def explicit(context):
    context.create({"share.delivery.count.limit": "3"}, "accept", "release", "reject")
    with context.consumer(EXPLICIT) as consumer:
        for attempt in range(4):
            if attempt == 3:
                context.produce("accept")
            for record in context.poll(consumer):
                consumer.acknowledge(record, getattr(AcknowledgeType, record.value().decode().upper()))
            context.commit(consumer)


def close(context):
    context.create({}, "a", "b")
    with context.consumer(EXPLICIT) as consumer:
        consumer.acknowledge(context.poll(consumer)[0], AcknowledgeType.ACCEPT)
    with context.consumer(EXPLICIT) as consumer:
        context.poll(consumer)


def read_committed(context):
    context.create({"share.isolation.level": "read_committed"})
    producer = Producer({**BOOTSTRAP, "transactional.id": context.name})
    producer.init_transactions(TIMEOUT_S)
    with context.consumer({}) as consumer:
        for value in ["aborted", "first", "aborted", "aborted", "second"]:
            producer.begin_transaction()
            producer.produce(context.name, value)
            producer.flush(TIMEOUT_S)
            if value == "aborted":
                producer.abort_transaction(TIMEOUT_S)
            else:
                producer.commit_transaction(TIMEOUT_S)
                context.poll(consumer)


def run(scenario):
    context = Context(scenario.__name__)
    try:
        scenario(context)
    except Exception as error:
        context.observed.append(f"failed: {error!r}")
    return f"{scenario.__name__}\t{'; '.join(context.observed)}"


with ThreadPoolExecutor() as threads:
    for line in threads.map(run, [implicit, explicit, close, read_committed]):
        print(line)

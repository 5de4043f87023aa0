"""A librdkafka producer and consumer. Usage: application.py BOOTSTRAP NAME PARTITIONS [TRAIT]...

NAME is the topic and the group. application.ts describes the traits, and each input line replaces them.
It prints "consuming" after each consumer's first commit, and exits when the input closes.
"""

import itertools
import select
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

TICK_SECONDS = 0.2
BACKFILL_AGE_SECONDS = 30 * 86400
TRANSACTION_RECORDS = 5
SLOW_TICKS_PER_COMMIT = 3
SLOW_RECORDS_PER_TICK = 5
BATCH_RECORDS_MAX = 1000

bootstrap, name, partition_count, *traits = sys.argv[1:]
partitions = range(int(partition_count))
connection = {
    "bootstrap.servers": bootstrap,
    "reconnect.backoff.max.ms": 500,
    "topic.metadata.refresh.interval.ms": 2000,
    "metadata.max.age.ms": 900_000,
}


def write_transactions():
    """Partition 0 ends with a commit marker, and the others with an aborted transaction."""
    producer = Producer({**connection, "transactional.id": name})
    producer.init_transactions()
    for targets, end in (partitions, producer.commit_transaction), (partitions[1:], producer.abort_transaction):
        producer.begin_transaction()
        for partition in [*targets] * TRANSACTION_RECORDS:
            producer.produce(name, b"record", partition=partition)
        producer.flush()
        end()


def write(producer):
    timestamp = time.time() - (BACKFILL_AGE_SECONDS if "backfill" in traits else 0)
    for partition in [*partitions] * (SLOW_RECORDS_PER_TICK if "slow" in traits else 1):
        producer.produce(name, b"record", partition=partition, timestamp=int(timestamp * 1000))
    producer.poll(0)


class Worker:
    def __init__(self):
        self.consumer = Consumer({
            **connection,
            "group.id": name,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            # After an expired session, the group would really stall until its old member expires too.
            "session.timeout.ms": 300_000,
            "isolation.level": "read_committed",
        })
        self.unprocessed = [[] for _ in partitions]
        self.uncommitted = set(partitions)
        if "assign" in traits:
            self.consumer.assign([TopicPartition(name, each) for each in partitions])
        else:
            self.consumer.subscribe([name])

    def process(self, tick):
        for message in self.consumer.consume(BATCH_RECORDS_MAX, 0):
            if message.error():
                print("failed to consume:", message.error(), file=sys.stderr)
            else:
                self.unprocessed[message.partition()].append(message)
        for partition, messages in enumerate(self.unprocessed):
            done = messages[:self.limit(partition, tick)]
            if done and self.commit(done[-1]):
                del messages[:len(done)]

    def limit(self, partition, tick):
        """Returns the end of the slice of a partition's records to process now."""
        if "stuck" in traits and partition == 0:
            return 0
        if "slow" in traits:
            return 1 if tick % SLOW_TICKS_PER_COMMIT == 0 else 0
        return -1 if "backfill" in traits else None

    def commit(self, message):
        try:
            self.consumer.commit(message, asynchronous=False)
        except KafkaException as error:
            print("failed to commit:", error, file=sys.stderr)
            return False
        if self.uncommitted == {message.partition()}:
            print("consuming", flush=True)
        self.uncommitted.discard(message.partition())
        return True


def run():
    producer = None
    if "quiet" in traits:
        write_transactions()
    else:
        producer = Producer({**connection, "enable.idempotence": True})
    worker = None
    for tick in itertools.count():
        if select.select([sys.stdin], [], [], TICK_SECONDS)[0]:
            line = sys.stdin.readline()
            if not line:
                return
            traits[:] = line.split()
        if producer is not None:
            write(producer)
        if "stopped" not in traits:
            worker = worker or Worker()
            worker.process(tick)
        elif worker is not None:
            worker.consumer.close()
            worker = None


run()

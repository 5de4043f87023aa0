"""The librdkafka client of load.ts. Usage: client.py create|elect|write|read BOOTSTRAP CA_FILE PARTITIONS"""

import itertools
import select
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, ElectionType, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC = "load"
NODES = 3
RECORD_BYTES = 1000
RECORDS_PER_SECOND = 150
# The limit is per partition, so that an unavailable partition does not block the others.
PENDING_RECORDS_MAX = 200

command, bootstrap, ca_file, partition_count = sys.argv[1:]
partitions = range(int(partition_count))
connection = {"bootstrap.servers": bootstrap, "security.protocol": "SSL", "ssl.ca.location": ca_file}


def create():
    admin = AdminClient(connection)
    replicas = [[(partition + i) % NODES + 1 for i in range(NODES)] for partition in partitions]
    admin.create_topics([NewTopic(TOPIC, len(partitions), replica_assignment=replicas)])[TOPIC].result()


def elect():
    admin = AdminClient(connection)
    admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(TOPIC, each) for each in partitions]).result()


def write():
    """Prints `PARTITION OFFSET KEY SENT_MS ACKNOWLEDGED_MS` for each record, until the input closes.

    Each input line is a factor for the rate.
    """
    pending = [0 for _ in partitions]

    def delivered(error, message):
        pending[message.partition()] -= 1
        if error is not None:
            print("not acknowledged:", message.partition(), error, file=sys.stderr)
            return
        # The response to a retried batch may have no offset.
        offset = -1 if message.offset() is None else message.offset()
        times = message.timestamp()[1], int(time.time() * 1000)
        print(message.partition(), offset, message.key().decode(), *times, flush=True)

    producer = Producer({
        **connection,
        "acks": "all",
        "enable.idempotence": True,
        # By default, the client can take five minutes to notice that a silent leader was replaced.
        "topic.metadata.refresh.interval.ms": 2000,
        "metadata.max.age.ms": 900_000,
        "on_delivery": delivered,
    })
    keys = itertools.count()
    factor = 1
    while True:
        if select.select([sys.stdin], [], [], len(partitions) / (factor * RECORDS_PER_SECOND))[0]:
            line = sys.stdin.buffer.raw.readline()
            if not line:
                break
            factor = int(line)
        for partition in partitions:
            if pending[partition] < PENDING_RECORDS_MAX:
                pending[partition] += 1
                producer.produce(TOPIC, bytes(RECORD_BYTES), str(next(keys)), partition)
        producer.poll(0)
    producer.flush()


def read():
    """Prints `PARTITION OFFSET KEY` for each record."""
    consumer = Consumer({**connection, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(TOPIC, each, OFFSET_BEGINNING) for each in partitions])
    unfinished = set(partitions)
    while unfinished:
        message = consumer.poll()
        if message.error() is None:
            print(message.partition(), message.offset(), message.key().decode())
        elif message.error().code() == KafkaError._PARTITION_EOF:
            unfinished.discard(message.partition())
        else:
            raise KafkaException(message.error())


{"create": create, "elect": elect, "write": write, "read": read}[command]()

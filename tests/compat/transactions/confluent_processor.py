"""Moves records exactly once with confluent-kafka (librdkafka). See processor.ts.

confluent_processor.py HOST:PORT GROUP INPUT OUTPUT TRANSACTIONAL_ID INSTANCE_ID|- TIMEOUT_MS classic

librdkafka may rebalance during any call. The group metadata is therefore read before consuming, so that
records consumed before a rebalance cannot be committed after it.
"""

import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

PARTITIONS = 3
RECORDS_MAX = 25
# If the broker is killed during a request, librdkafka may wait forever despite the timeout, and then
# stops participating in its group. The watchdog exits after this long.
HANGING_SECONDS = 20

# One in this many transactions is aborted deliberately.
ABORT_EVERY = 7

bootstrap, group, source, target, transactional_id, instance_id, timeout_ms = sys.argv[1:8]
security = json.loads(os.environ.get("COMPAT_CLIENT_SECURITY", "{}"))
leaving = threading.Event()
stall_ms = 0
busy_since = None


def emit(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def read_commands():
    global stall_ms
    for line in sys.stdin:
        if not line.startswith("stall "):
            break
        stall_ms = int(line.split()[1])
    leaving.set()


def watchdog():
    while True:
        time.sleep(1)
        since = busy_since
        if since is not None and time.monotonic() - since > HANGING_SECONDS:
            emit("failed librdkafka is hanging")
            os._exit(0)


def with_retries(call):
    """Retries the call while it fails with a retriable error."""
    while True:
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            sys.stderr.write(f"{error}\n")


def poll_records():
    messages = []
    for message in consumer.consume(RECORDS_MAX, 0.1):
        error = message.error()
        if error is None:
            messages.append(message)
        elif error.fatal():
            raise KafkaException(error)
    return messages


def rewind():
    assignment = consumer.assignment()
    for each in with_retries(lambda: consumer.committed(assignment, timeout=30)):
        offset = each.offset if each.offset >= 0 else 0
        consumer.seek(TopicPartition(each.topic, each.partition, offset))


def stall():
    global stall_ms
    if stall_ms:
        ms, stall_ms = stall_ms, 0
        producer.flush()
        emit("stalls")
        time.sleep(ms / 1000)


def send(partition, value):
    while True:
        try:
            producer.produce(target, value, partition=partition)
            return
        except BufferError:
            producer.poll(0.1)


def move(messages, metadata, number):
    tag = f"{transactional_id}.{os.getpid()}.{number} {2 * len(messages)}"
    producer.begin_transaction()
    for message in messages:
        origin = message.partition()
        value = message.value().decode()
        send(origin, f"o {origin} {value} {tag}")
        send((origin + 1) % PARTITIONS, f"c {origin} {value} {tag}")
    stall()
    offsets = {each.partition(): each.offset() + 1 for each in messages}
    positions = [TopicPartition(source, each, offset) for each, offset in offsets.items()]
    with_retries(lambda: producer.send_offsets_to_transaction(positions, metadata, 30))
    if number % ABORT_EVERY == ABORT_EVERY - 1:
        with_retries(lambda: producer.abort_transaction(30))
        rewind()
        emit("aborted")
        return
    with_retries(lambda: producer.commit_transaction(30))
    emit(f"moved {len(messages)}")


emit(f"started {os.getpid()}")
threading.Thread(target=read_commands, daemon=True).start()
consumer = Consumer({
    **security,
    "bootstrap.servers": bootstrap,
    "group.id": group,
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "reconnect.backoff.max.ms": 500,
    "session.timeout.ms": 3000,
    "heartbeat.interval.ms": 300,
    **({} if instance_id == "-" else {"group.instance.id": instance_id}),
})
producer = Producer({
    **security,
    "bootstrap.servers": bootstrap,
    "transactional.id": transactional_id,
    "transaction.timeout.ms": int(timeout_ms),
    "reconnect.backoff.max.ms": 500,
})
try:
    with_retries(lambda: producer.init_transactions(30))
    consumer.subscribe([source])
    count = 0
    threading.Thread(target=watchdog, daemon=True).start()
    while not leaving.is_set():
        metadata = consumer.consumer_group_metadata()
        messages = poll_records()
        if not messages:
            continue
        count += 1
        busy_since = time.monotonic()
        try:
            move(messages, metadata, count)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            sys.stderr.write(f"{error}\n")
            with_retries(lambda: producer.abort_transaction(30))
            rewind()
            emit(f"aborted {error.args[0].name()}")
        finally:
            busy_since = None
    consumer.close()
    emit("left")
except KafkaException as error:
    # The producer was fenced or the transaction's outcome is unknown. A new processor takes over.
    emit(f"failed {error}")
    sys.stdout.flush()
    os._exit(0)

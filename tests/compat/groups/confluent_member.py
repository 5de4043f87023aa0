"""A group member that uses confluent-kafka (librdkafka).

confluent_member.py HOST:PORT GROUP TOPIC range|cooperative-sticky|consumer

It commits synchronously only before it releases partitions, and otherwise keeps polling until the response
arrives. If the session expires during a synchronous commit while the broker is down, librdkafka waits for
the application to poll that event and never rediscovers the coordinator.
"""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from member_lines import Uncommitted, on_leave_command, emit, emit_partitions

POLL_SECONDS = 0.1

bootstrap, group, topic, mode = sys.argv[1:]
uncommitted = Uncommitted()

# The offsets of the in-flight asynchronous commit.
in_flight = None


def send_commit(asynchronous):
    """Returns the offsets, which may be empty, and the client's result."""
    offsets = uncommitted.begin()
    partitions = [TopicPartition(topic, each, offset) for each, offset in offsets.items()]
    return offsets, consumer.commit(offsets=partitions, asynchronous=asynchronous) if partitions else []


def failure(error, partitions):
    return error or next((each.error for each in partitions if each.error is not None), None)


def commit():
    global in_flight
    in_flight = None  # This commit includes the in-flight offsets.
    try:
        offsets, results = send_commit(asynchronous=False)
        error = failure(None, results)
    except KafkaException as raised:
        error = raised
    if error is not None:
        uncommitted.failed(error)
    elif offsets:
        uncommitted.committed(offsets)


def begin_commit():
    global in_flight
    try:
        offsets, _ = send_commit(asynchronous=True)
        in_flight = offsets or None
    except KafkaException as error:
        uncommitted.failed(error)


def on_commit(error, partitions):
    global in_flight
    if in_flight != {each.partition: each.offset for each in partitions}:
        return  # That commit has been abandoned.
    error = failure(error, partitions)
    if error is None:
        uncommitted.committed(in_flight)
    else:
        uncommitted.failed(error)
    in_flight = None


def assigned(_consumer, partitions):
    emit_partitions("assigned", [each.partition for each in partitions])


def revoked(_consumer, partitions):
    commit()
    uncommitted.release("revoked", [each.partition for each in partitions])


def lost(_consumer, partitions):
    global in_flight
    in_flight = None
    uncommitted.release("lost", [each.partition for each in partitions])


emit("started", os.getpid())
leaving = threading.Event()
on_leave_command(leaving.set)
protocol = {"group.protocol": "consumer"} if mode == "consumer" else {
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 500,
    "partition.assignment.strategy": mode,
}
consumer = Consumer({
    "bootstrap.servers": bootstrap,
    "group.id": group,
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "on_commit": on_commit,
    "reconnect.backoff.max.ms": 500,
    "socket.timeout.ms": 10_000,
    **protocol,
})
consumer.subscribe([topic], on_assign=assigned, on_revoke=revoked, on_lost=lost)
while not leaving.is_set():
    message = consumer.poll(POLL_SECONDS)
    if message is not None:
        error = message.error()
        if error is None:
            uncommitted.consumed(message.partition(), message.offset(), message.value())
        elif error.code() == KafkaError._ALL_BROKERS_DOWN or error.retriable():
            uncommitted.failed(error)
        else:
            raise KafkaException(error)
    if in_flight is None and uncommitted.is_due():
        begin_commit()
commit()
consumer.close()
emit("left")

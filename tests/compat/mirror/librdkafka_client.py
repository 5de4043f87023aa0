"""A transactional producer and a group consumer. Both print one line per record, and stop on SIGTERM.

librdkafka_client.py CONFIG_JSON produce TOPIC FIRST_NUMBER
librdkafka_client.py CONFIG_JSON consume TOPIC GROUP
"""
import json
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

RECORDS_PER_TRANSACTION = 10
WORDS = 7
INTERVAL_SECONDS = 0.2
stopping = threading.Event()


def produce(config, topic, first):
    """Overlaps each committed transaction with an aborted one of another producer."""
    committing, aborting = producers = [
        Producer({**config, "transactional.id": f"{config['sasl.username']}-{codec}", "compression.type": codec})
        for codec in ("lz4", "none")
    ]
    for producer in producers:
        producer.init_transactions()
    number = int(first)
    while not stopping.is_set():
        records = [(str(n), f"word{n % WORDS}") for n in range(number, number + RECORDS_PER_TRANSACTION)]
        for producer in producers:
            producer.begin_transaction()
            for key, word in records:
                producer.produce(topic, key=key, value=word if producer is committing else "aborted")
            producer.flush()
        committing.commit_transaction()
        print("\n".join(f"{key}\t{word}" for key, word in records), flush=True)
        stopping.wait(INTERVAL_SECONDS)
        aborting.abort_transaction()
        number += RECORDS_PER_TRANSACTION


def consume(config, topic, group):
    # With the automatic store, close() commits past undelivered records if a transaction marker follows them.
    consumer = Consumer(
        {**config, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.offset.store": False}
    )
    consumer.subscribe([topic])
    while not stopping.is_set():
        message = consumer.poll(INTERVAL_SECONDS)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        print(f"{message.key().decode()}\t{message.value().decode()}", flush=True)
        consumer.store_offsets(message)
    consumer.close()


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
{"produce": produce, "consume": consume}[sys.argv[2]](json.loads(sys.argv[1]), *sys.argv[3:])

"""Produces and consumes the cases of cases.ts with the serializers of confluent-kafka.

usage: confluent_serializers.py produce|consume BOOTSTRAP REGISTRY_URL CASES_JSON

`consume` prints a line for each record: its topic, its offset, and for key and value either the location of the
schema ID or an error.
"""
import json
import sys
from datetime import date, datetime, time, timezone
from decimal import Decimal

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    SchemaRegistryClient, header_schema_id_serializer, prefix_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

TIMEOUT_SECONDS = 30
PREFIX_BYTES = 5
ID_SERIALIZERS = {"prefix": prefix_schema_id_serializer, "header": header_schema_id_serializer}
FIELDS = (MessageField.KEY, MessageField.VALUE)

# The Protobuf schema of cases.ts, as protoc would compile it.
pool = descriptor_pool.DescriptorPool()
pool.Add(text_format.Parse("""
    name: "shop.proto" package: "shop" syntax: "proto3"
    message_type {
      name: "Order"
      field { name: "id" number: 1 type: TYPE_INT64 }
      field { name: "note" number: 2 type: TYPE_STRING }
    }
    message_type {
      name: "Refund"
      field { name: "line" number: 1 type: TYPE_MESSAGE type_name: ".shop.Refund.Line" }
      nested_type {
        name: "Line"
        field { name: "code" number: 1 type: TYPE_BYTES }
        field { name: "counts" number: 2 type: TYPE_SINT32 label: LABEL_REPEATED }
      }
    }
    message_type { name: "Ping" }
""", descriptor_pb2.FileDescriptorProto()))


def message(name, **fields):
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(f"shop.{name}"))(**fields)


# Native values, so that no JSON conversion of Takhin's is checked against itself.
VALUES = {
    "avro-string": "Zoë 张三",
    "avro-int": -7,
    "avro-long": 2**53 + 1,
    "avro-float": 1.5,
    "avro-double": 0.1,
    "avro-boolean": False,
    "avro-bytes": b"\x04a\xff hello",
    "avro-empty-bytes": b"",
    "avro-decimal": (3099).to_bytes(2, "big"),  # The serializer does not convert top-level bytes.
    "avro-enum": "PAID",
    "avro-fixed": b"a\xff",
    "avro-array": [b"hello", b""],
    "avro-map": {"a": [1, 2, 3]},
    "avro-union": {"id": "hello"},
    "avro-record": {"item": {"n": 1}, "note": "hello"},
    "avro-logical": {
        "price": Decimal("30.99"),
        "fee": Decimal("-0.01"),
        "day": date(2026, 12, 26),
        "time": time(microsecond=1),
        "at": datetime(1969, 12, 31, 23, 59, 59, 999000, timezone.utc),
        "local": datetime(1970, 1, 1, microsecond=1),
    },
    "json-string": "Zoë 张三",
    "json-integer": 2**53 + 1,
    "json-boolean": False,
    "json-array": [[1.5], []],
    "json-object": {"item": {"n": 1}},
    "protobuf-first": message("Order", id=2**53 + 1, note="Zoë"),
    "protobuf-second": message("Refund", line={"code": b"\xff", "counts": [-1]}),
    "protobuf-nested": message("Refund.Line", code=b"\xff", counts=[-1]),
    "protobuf-empty": message("Ping"),
}

action, bootstrap, url, cases_json = sys.argv[1:]
cases = {case["name"]: case for case in json.loads(cases_json)}
registry = SchemaRegistryClient({"url": url})


def serializer_of(case, id_serializer):
    conf = {"schema.id.serializer": id_serializer}
    if case["type"] == "AVRO":
        return AvroSerializer(registry, case["schema"], conf=conf)
    if case["type"] == "JSON":
        return JSONSerializer(case["schema"], registry, conf=conf)
    return ProtobufSerializer(type(VALUES[case["name"]]), registry, conf)


def deserializer_of(case):
    if case["type"] == "AVRO":
        return AvroDeserializer(registry)
    if case["type"] == "JSON":
        return JSONDeserializer(None, schema_registry_client=registry)
    return ProtobufDeserializer(type(VALUES[case["name"]]), {}, registry)


def produce():
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    errors = []
    for topic, case in cases.items():
        for id_serializer in ID_SERIALIZERS.values():
            headers = []
            key, value = (
                serializer_of(case, id_serializer)(
                    VALUES[topic], SerializationContext(topic, field, headers))
                for field in FIELDS)
            producer.produce(topic, key=key, value=value, headers=headers,
                             on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(TIMEOUT_SECONDS) == 0 and not any(errors), errors


def verdict(record, field, deserialize):
    topic, headers = record.topic(), record.headers() or []
    payload = record.key() if field == MessageField.KEY else record.value()
    header = dict(headers).get(f"__{field.value}_schema_id")
    location = "prefix" if header is None else "header"
    if cases[topic]["type"] == "AVRO" and len(payload) <= PREFIX_BYTES:
        # AvroDeserializer rejects such short payloads even if AvroSerializer wrote them, so compare the bytes.
        expected_headers = []
        serialize = serializer_of(cases[topic], ID_SERIALIZERS[location])
        expected = serialize(VALUES[topic], SerializationContext(topic, field, expected_headers))
        same = (payload, header) == (expected, expected_headers[0][1] if expected_headers else None)
        return location if same else repr((payload, header))
    try:
        found = deserialize(payload, SerializationContext(topic, field, headers))
    except Exception as error:
        return repr(error)
    return location if found == VALUES[topic] else repr(found)


def consume():
    consumer = Consumer(
        {"bootstrap.servers": bootstrap, "group.id": "python", "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in cases])
    unfinished = {topic: deserializer_of(case) for topic, case in cases.items()}
    while unfinished:
        record = consumer.poll(TIMEOUT_SECONDS)
        assert record is not None, f"timed out reading {list(unfinished)}"
        if record.error():
            assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
            del unfinished[record.topic()]
            continue
        deserialize = unfinished[record.topic()]
        print(record.topic(), record.offset(),
              *(verdict(record, field, deserialize) for field in FIELDS))
    consumer.close()


{"produce": produce, "consume": consume}[action]()

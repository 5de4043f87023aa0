"""Runs confluent-kafka's serializers against a schema registry.

usage: registry_client.py URL TOPIC encode|decode [TYPE=HEX]...
       registry_client.py URL TOPIC consume BOOTSTRAP
`encode` prints a TYPE=HEX line for each schema type. `decode` checks that each payload is the expected order,
and `consume` checks the first record of each topic TOPIC-TYPE.
"""
import json
import sys

from confluent_kafka import Consumer, OFFSET_BEGINNING, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

url, topic, action, *payloads = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
INT64, OPTIONAL = 3, 1
avro = json.dumps(
    {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]})
as_json = json.dumps(
    {"title": "Order", "type": "object", "properties": {"id": {"type": "integer"}}})

file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
file.message_type.add(name="Order").field.add(
    name="id", number=1, type=INT64, label=OPTIONAL, json_name="id")
pool = descriptor_pool.DescriptorPool()
pool.Add(file)
Order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))

clients = {
    "AVRO": (AvroSerializer(registry, avro), AvroDeserializer(registry), {"id": 7}),
    "JSON": (JSONSerializer(as_json, registry),
             JSONDeserializer(as_json, schema_registry_client=registry), {"id": 7}),
    "PROTOBUF": (ProtobufSerializer(Order, registry, {"use.deprecated.format": False}),
                 ProtobufDeserializer(Order, {"use.deprecated.format": False}, registry),
                 Order(id=7)),
}


def context(name):
    return SerializationContext(f"{topic}-{name}", MessageField.VALUE)


def first_value(consumer, name):
    """Returns the value of the first record. Fails if no record arrives within 30 seconds."""
    consumer.assign([TopicPartition(f"{topic}-{name}", 0, OFFSET_BEGINNING)])
    record = consumer.poll(30)
    assert record is not None and record.error() is None, f"{name}: {record and record.error()}"
    return record.value()


if action == "consume":
    consumer = Consumer({"bootstrap.servers": payloads[0], "group.id": "registry-client"})
    payloads = [f"{name}={first_value(consumer, name).hex()}" for name in clients]
    consumer.close()

if action == "encode":
    for name, (write, _, order) in clients.items():
        print(f"{name}={write(order, context(name)).hex()}")
else:
    for name, payload in (each.split("=") for each in payloads):
        _, read, order = clients[name]
        got = read(bytes.fromhex(payload), context(name))
        assert got == order, f"{name}: {got}"

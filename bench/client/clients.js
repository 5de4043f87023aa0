/**
 * The clients under test, behind one interface. Producers are idempotent with `acks=all`. Consumers join a group, read
 * committed records, commit periodically, and pass each decoded key, value and header to `handle`.
 * With `isJson`, a record has a JSON value and a `traceparent` header.
 */
const COMMIT_INTERVAL_MS = 1000;
/** The other clients fetch 1 MiB from each of the three partitions. */
const FETCH_BYTES = 3 * 1024 * 1024;

/** Only the measured client is loaded. */
const load = (name) => import(name);

async function takhin(bootstrapServers, name, group, isJson) {
  const { codec, Consumer, Producer, topic: declareTopic } = await load("takhin/client");
  const topic = isJson ? declareTopic(name, codec.string, codec.json()) : name;
  const deliver = ({ key, value, headers }, handle) =>
    handle(key, value, isJson && headers.traceparent);
  const consumer = () => new Consumer({ bootstrapServers, topics: [topic], group });
  return {
    record: ({ key, value, traceparent }) =>
      isJson ? { key, value, headers: { traceparent } } : { key, value },
    producer() {
      const producer = new Producer({ bootstrapServers });
      const send = (records) => producer.send(topic, records);
      return { sendAll: send, sendOne: send };
    },
    async iterator(handle) {
      for await (const record of consumer()) deliver(record, handle);
    },
    handler: (handle) => consumer().run((record) => deliver(record, handle)),
    batches: (handle) =>
      consumer().runBatches((records) => {
        for (const record of records) deliver(record, handle);
      }),
  };
}

async function kafkajs(address, topic, groupId, isJson) {
  const { Kafka, logLevel } = (await load("kafkajs")).default;
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const run = async (handlers) => {
    const consumer = kafka.consumer({ groupId });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run(handlers);
  };
  const deliver = ({ key, value, headers }, handle) =>
    isJson
      ? handle(key.toString(), JSON.parse(value.toString()), headers.traceparent.toString())
      : handle(key.toString(), value.toString());
  const handler = (handle) => run({ eachMessage: ({ message }) => deliver(message, handle) });
  return {
    record: ({ key, value, traceparent }) =>
      isJson ? { key, value: JSON.stringify(value), headers: { traceparent } } : { key, value },
    async producer() {
      const producer = kafka.producer({ idempotent: true });
      await producer.connect();
      const sendAll = (messages) => producer.send({ topic, messages, acks: -1 });
      return { sendAll, sendOne: (message) => sendAll([message]) };
    },
    iterator: handler,
    handler,
    batches: (handle) =>
      run({
        eachBatch({ batch }) {
          for (const message of batch.messages) deliver(message, handle);
        },
      }),
  };
}

async function platformatic(address, topic, groupId, isJson) {
  const library = await load("@platformatic/kafka");
  const common = { clientId: "bench", bootstrapBrokers: [address] };
  const serializers = { ...library.stringSerializers };
  const deserializers = { ...library.stringDeserializers };
  if (isJson) {
    serializers.value = library.jsonSerializer;
    deserializers.value = library.jsonDeserializer;
  }
  const deliver = ({ key, value, headers }, handle) =>
    handle(key, value, isJson && headers.get("traceparent"));
  const stream = () =>
    new library.Consumer({ ...common, groupId, deserializers })
      .consume({
        topics: [topic],
        mode: "earliest",
        autocommit: COMMIT_INTERVAL_MS,
        maxBytes: FETCH_BYTES,
      });
  const handler = async (handle) =>
    (await stream()).on("data", (record) => deliver(record, handle));
  return {
    record: ({ key, value, traceparent }) =>
      isJson
        ? { topic, key, value, headers: new Map().set("traceparent", traceparent) }
        : { topic, key, value },
    producer() {
      const producer = new library.Producer({ ...common, serializers, idempotent: true, acks: -1 });
      const sendAll = (messages) => producer.send({ messages });
      return { sendAll, sendOne: (message) => sendAll([message]) };
    },
    async iterator(handle) {
      for await (const record of await stream()) deliver(record, handle);
    },
    handler,
    batches: handler,
  };
}

export const CLIENTS = { takhin, kafkajs, platformatic };

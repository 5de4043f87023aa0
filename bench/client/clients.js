/**
 * The clients under test, behind one interface. Producers are idempotent with `acks=all`. Consumers join a group, read
 * committed records, commit periodically, and pass each key and value to `handle` as strings.
 */
const COMMIT_INTERVAL_MS = 1000;
/** The other clients fetch 1 MiB from each of the three partitions. */
const FETCH_BYTES = 3 * 1024 * 1024;

/** Only the measured client is loaded. */
const load = (name) => import(name);

async function takhin(bootstrapServers, topic, group) {
  const { Consumer, Producer } = await load("takhin/client");
  const consumer = () => new Consumer({ bootstrapServers, topics: [topic], group });
  return {
    producer() {
      const producer = new Producer({ bootstrapServers });
      const send = (records) => producer.send(topic, records);
      return { sendAll: send, sendOne: send };
    },
    async iterator(handle) {
      for await (const { key, value } of consumer()) handle(key, value);
    },
    handler: (handle) => consumer().run(({ key, value }) => handle(key, value)),
    batches: (handle) =>
      consumer().runBatches((records) => {
        for (const { key, value } of records) handle(key, value);
      }),
  };
}

async function kafkajs(address, topic, groupId) {
  const { Kafka, logLevel } = (await load("kafkajs")).default;
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const run = async (handlers) => {
    const consumer = kafka.consumer({ groupId });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run(handlers);
  };
  const handler = (handle) =>
    run({ eachMessage: ({ message }) => handle(message.key.toString(), message.value.toString()) });
  return {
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
          for (const { key, value } of batch.messages) handle(key.toString(), value.toString());
        },
      }),
  };
}

async function platformatic(address, topic, groupId) {
  const library = await load("@platformatic/kafka");
  const common = { clientId: "bench", bootstrapBrokers: [address] };
  const stream = () =>
    new library.Consumer({ ...common, groupId, deserializers: library.stringDeserializers })
      .consume({
        topics: [topic],
        mode: "earliest",
        autocommit: COMMIT_INTERVAL_MS,
        maxBytes: FETCH_BYTES,
      });
  const handler = async (handle) =>
    (await stream()).on("data", ({ key, value }) => handle(key, value));
  return {
    record: (key, value) => ({ topic, key, value }),
    producer() {
      const serializers = library.stringSerializers;
      const producer = new library.Producer({ ...common, serializers, idempotent: true, acks: -1 });
      const sendAll = (messages) => producer.send({ messages });
      return { sendAll, sendOne: (message) => sendAll([message]) };
    },
    async iterator(handle) {
      for await (const { key, value } of await stream()) handle(key, value);
    },
    handler,
    batches: handler,
  };
}

export const CLIENTS = { takhin, kafkajs, platformatic };

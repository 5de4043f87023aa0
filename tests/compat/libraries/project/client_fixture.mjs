/** The clients, topics and groups of one case of the `takhin/client` suite. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Consumer, Producer } from "takhin/client";

const POLL_MS = 20;

export const numbers = (count) => Array.from({ length: count }, (_, i) => i);
export const recordsOf = (values) => values.map((value) => ({ value }));
export const valuesOf = (records) => records.map(({ value }) => value);

export class Fixture {
  #clients = [];
  #runs = [];
  #isClosed = false;
  group = randomUUID();

  constructor(connection, settings) {
    this.connection = connection;
    this.settings = settings;
    this.admin = this.client(Admin);
  }

  client(Class, options) {
    const client = new Class({ ...this.connection, ...options });
    this.#clients.push(client);
    return client;
  }

  producer(options) {
    return this.client(Producer, options);
  }

  consumer(topic, options) {
    return this.client(Consumer, { topics: [topic], ...options });
  }

  /** Creates a topic with these values, and returns its name. */
  async topic({ values, ...options } = {}) {
    const name = randomUUID();
    await this.admin.createTopic(name, { partitions: 1, ...options });
    if (values) await this.producer().send(name, recordsOf(values));
    return name;
  }

  async read(topic, count, options) {
    const records = [];
    for await (const record of this.consumer(topic, options)) {
      if (records.push(record) === count) break;
    }
    return records;
  }

  /** Consumes in the background, and returns the growing list of handled records. */
  run(consumer, handler, options) {
    const records = [];
    const running = consumer.run(async (record) => {
      await handler?.(record);
      records.push(record);
    }, options);
    const run = {};
    running.catch((error) => run.error = error);
    this.#runs.push(run);
    return records;
  }

  #requireNoFailure() {
    for (const { error } of this.#runs) if (error) throw error;
  }

  async until(condition) {
    while (!this.#isClosed && !await condition()) {
      this.#requireNoFailure();
      await sleep(POLL_MS);
    }
  }

  async committed() {
    return (await this.admin.groupOffsets(this.group)).map(({ offset }) => offset);
  }

  async close() {
    this.#isClosed = true;
    await Promise.all(this.#clients.map((client) => client[Symbol.asyncDispose]()));
    this.#requireNoFailure();
  }
}

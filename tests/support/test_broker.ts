/** An in-process node with an ephemeral port and a temporary data directory. */
import type { Broker } from "../../server/broker.ts";
import { startBroker, type StartOptions } from "../../server/start_broker.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { createTopicsRequest, type TopicOptions } from "./topics.ts";
import { WireClient } from "./wire_client.ts";

export type Configs = Readonly<Record<string, string>>;

export class TestBroker implements AsyncDisposable {
  private readonly clients: WireClient[] = [];

  private constructor(
    readonly directory: string,
    readonly logger: LogRecorder,
    private configs: Configs,
    private readonly options: Omit<StartOptions, "config" | "logger">,
    private running: Broker,
  ) {}

  static async start(
    configs: Configs = {},
    options: Omit<StartOptions, "config" | "logger"> = {},
  ): Promise<TestBroker> {
    const directory = await Deno.makeTempDir({ prefix: "takhin_" });
    const logger = new LogRecorder();
    const all = { "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": directory, ...configs };
    try {
      const broker = await startBroker({ ...options, config: all, logger });
      return new TestBroker(directory, logger, all, options, broker);
    } catch (error) {
      await Deno.remove(directory, { recursive: true });
      throw error;
    }
  }

  get broker(): Broker {
    return this.running;
  }

  get port(): number {
    return this.running.listeners[0].port;
  }

  /** Stops the node gracefully or crashes it, and restarts it on the same directory. */
  async restart({ crash = false, configs = {} as Configs } = {}): Promise<void> {
    if (crash) this.running.abandon();
    else await this.running.close();
    this.configs = { ...this.configs, ...configs };
    const { options, configs: config, logger } = this;
    this.running = await startBroker({ ...options, config, logger });
  }

  /** Opens a connection, which is closed when the node is disposed. */
  async connect(clientId?: string | null): Promise<WireClient> {
    const client = await WireClient.connect(this.port, clientId);
    this.clients.push(client);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.clients) client[Symbol.dispose]();
    await this.running.close();
    await Deno.remove(this.directory, { recursive: true });
  }
}

/** Creates a topic and returns its ID. */
export async function createTopic(
  client: WireClient,
  name: string,
  options: TopicOptions = {},
): Promise<string> {
  const request = createTopicsRequest([{ replicationFactor: 1, ...options, name }], 10_000);
  const { topics } = await client.request(CreateTopics, 7, request);
  const [{ errorCode, errorMessage, topicId }] = topics;
  if (errorCode !== ErrorCode.NONE) throw new Error(`${errorName(errorCode)}: ${errorMessage}`);
  return topicId;
}

/** Returns the topics from a Metadata response. */
export async function describeTopics(client: WireClient, ...names: string[]) {
  const { topics } = await client.request(Metadata, 12, {
    topics: names.map((name) => ({ name })),
    allowAutoTopicCreation: false,
  });
  return topics;
}

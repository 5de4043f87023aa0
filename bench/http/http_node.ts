/**
 * A Takhin node with an HTTP listener, and a background producer that shows how HTTP work affects
 * latency.
 */
import { Broker, type BrokerKind, freePort } from "../brokers/broker.ts";
import { endToEnd } from "../loads/generator.ts";
import { createEmptyDirectory, inRounds, type PartContext, scaledTime } from "../parts/part.ts";
import { below, type Figure, KAFKA, type Results } from "../results.ts";

/** The background producer's workload. */
const BACKGROUND_LOAD = { recordBytes: 1024, recordsPerBatch: 4, megabytesPerSecond: 2 } as const;
const BACKGROUND_TIME = { warmupSeconds: 2, seconds: 8 } as const;

export const BACKGROUND_NOTE =
  `The background producer writes ${BACKGROUND_LOAD.megabytesPerSecond} MB/s in ` +
  `${BACKGROUND_LOAD.recordsPerBatch} KiB batches with acks=all. Its latency is measured end to end.`;

export class HttpNode implements AsyncDisposable {
  private topics = 0;

  private constructor(
    private readonly context: PartContext,
    private readonly kind: BrokerKind,
    private readonly directory: string,
    readonly url: string,
    public broker: Broker,
  ) {}

  static async start(context: PartContext, plain: BrokerKind): Promise<HttpNode> {
    const address = `127.0.0.1:${freePort()}`;
    const kind = plain.with(() => ({ "takhin.http.address": address }));
    const directory = await createEmptyDirectory(context, kind);
    const broker = await Broker.start(kind, directory);
    return new HttpNode(context, kind, directory, `http://${address}`, broker);
  }

  async restart(): Promise<void> {
    await this.broker.stop();
    this.broker = await Broker.start(this.kind, this.directory);
  }

  /** Throws if the response has an error status. */
  async fetch(path: string, body?: object): Promise<Response> {
    const headers = { "content-type": "application/json" };
    const init = body && { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(`${this.url}${path}`, init);
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return response;
  }

  /** Returns the producer's p99 latency in microseconds while `work` runs in a loop. */
  async p99During(work?: () => Promise<unknown>): Promise<number> {
    const { broker, context } = this;
    const topic = `background-${this.topics++}`;
    await broker.createTopic(topic);
    const time = scaledTime(context, BACKGROUND_TIME);
    let isDone = false;
    const [{ p99 }] = await Promise.all([
      endToEnd({
        ...BACKGROUND_LOAD,
        ...time,
        periodSeconds: time.seconds,
        port: broker.port,
        topics: [topic],
        partitions: 1,
        acks: -1,
      }).finally(() => isDone = true),
      (async () => {
        while (work !== undefined && !isDone) await work();
      })(),
    ]);
    return p99;
  }

  /** Records the producer's p99 latency during `work`, and its ratio to the baseline. */
  async recordP99During(
    results: Results,
    activity: string,
    baselineP99: number,
    work: () => Promise<unknown>,
  ) {
    const p99 = await this.p99During(work);
    const name = `producer p99 during ${activity}`;
    results.record({ name, unit: "us", digits: 0 }, this.kind.name, p99);
    const target = below(2, "under 2 x");
    const ratio: Figure = { name: `${name}, relative to baseline`, unit: "x", digits: 2, target };
    results.record(ratio, this.kind.name, p99 / baselineP99);
  }

  /** Records and returns the producer's p99 latency with no other load. */
  async recordBaselineP99(results: Results): Promise<number> {
    const p99 = await this.p99During();
    results.record({ name: "producer p99, baseline", unit: "us", digits: 0 }, this.kind.name, p99);
    return p99;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.broker.kill();
    await Deno.remove(this.directory, { recursive: true });
  }
}

/**
 * Runs `measure` on a new node for each Takhin version in each round. Kafka is skipped because it
 * has no HTTP API.
 */
export function withHttpNodes(
  context: PartContext,
  measure: (node: HttpNode, name: string) => Promise<void>,
): Promise<void> {
  const kinds = context.brokers.filter(({ name }) => name !== KAFKA);
  return inRounds({ ...context, warmupRounds: 0 }, kinds, async (kind) => {
    await using node = await HttpNode.start(context, kind);
    await measure(node, kind.name);
  });
}

/** Returns the duration of `work` in milliseconds. */
export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

/** A node with the console, an object store in memory, and a topic whose old records are only remote. */
import { EARLIEST_LOCAL, listOffset } from "../../../client/consumer/reader.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { MemoryStore } from "../../../lib/object_store/testing/memory_store.ts";
import { systemRandom } from "../../../lib/random.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { ConsoleNode } from "../../../services/console/http/testing/console_node.ts";
import type { Problem } from "../../../services/host.ts";
import { type Configs, createTopic } from "../../support/test_broker.ts";
import { produceBatch } from "../../support/wire_records.ts";

export const TOPIC = "orders";
export const REMOTE_RECORDS = 20;
export const VALUES = Array.from({ length: REMOTE_RECORDS + 5 }, (_, i) => `order ${i}`);
/** The record at offset N has the timestamp `FIRST_TIME_MS + N`. */
export const FIRST_TIME_MS = 1_700_000_000_000;

const NODE_CONFIGS: Configs = {
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "20",
  "remote.log.manager.task.retry.backoff.ms": "10",
  "remote.log.manager.task.retry.backoff.max.ms": "50",
  "remote.fetch.max.wait.ms": "1",
};

export class TieredNode implements AsyncDisposable {
  private constructor(readonly api: ConsoleNode, readonly store: MemoryStore) {}

  /** The topic has `VALUES`. The first `REMOTE_RECORDS` are only remote, and the rest only local. */
  static async start(): Promise<TieredNode> {
    const store = new MemoryStore(systemClock, systemRandom);
    const api = await ConsoleNode.start(NODE_CONFIGS, {
      objectStore: (observe) => store.connect(observe),
    });
    const node = new TieredNode(api, store);
    try {
      await node.fill();
    } catch (error) {
      await node[Symbol.asyncDispose]();
      throw error;
    }
    return node;
  }

  private async fill(): Promise<void> {
    const configs = {
      "remote.storage.enable": "true",
      "retention.ms": "-1",
      "local.retention.ms": "1",
      "takhin.remote.lag.ms": "1",
    };
    await createTopic(await this.api.node.connect(), TOPIC, { configs });
    using client = this.api.client();
    for (const end of [REMOTE_RECORDS / 2, REMOTE_RECORDS]) {
      await this.produce(end - REMOTE_RECORDS / 2, end);
      const isEvicted = async () => await listOffset(client, TOPIC, 0, EARLIEST_LOCAL) === end;
      await waitUntil(isEvicted, `the eviction of the offsets below ${end}`);
    }
    await this.configure({ "local.retention.ms": "-1", "takhin.remote.lag.ms": "3600000" });
    await this.produce(REMOTE_RECORDS, VALUES.length);
  }

  private async produce(from: number, to: number): Promise<void> {
    const records = VALUES.slice(from, to).map((value, i) => ({
      timestamp: FIRST_TIME_MS + from + i,
      value: new TextEncoder().encode(value),
    }));
    await produceBatch(await this.api.node.connect(), TOPIC, buildBatch(records));
  }

  async configure(configs: Configs): Promise<void> {
    const { status, body } = await this.api.request("PATCH", `/topics/${TOPIC}`, { configs });
    if (status !== 200) throw new Error(JSON.stringify(body));
  }

  get url(): string {
    return this.api.node.broker.httpUrl!;
  }

  /** Empties the cache, and makes each download outlast several fetches. */
  async restartWithSlowReads(): Promise<void> {
    this.store.intercept = ({ range }) => range && { delayMs: 30 };
    await this.api.node.restart();
  }

  async problems(): Promise<Problem[]> {
    const { problems } = await (await fetch(`${this.url}/health`)).json();
    // These depend on the machine.
    return problems.filter(({ code }: Problem) => code !== "overloaded" && code !== "diskFull");
  }

  waitForProblem(code: string): Promise<Problem> {
    const find = async () => (await this.problems()).find((problem) => problem.code === code);
    return waitFor(find, `the problem ${code}`, { intervalMs: 20 });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.api[Symbol.asyncDispose]();
  }
}

/** The MinIO server, the proxy and the brokers of one case. */
import { type ListedObject, listPages } from "../../lib/object_store/object_store.ts";
import { S3Store } from "../../lib/object_store/s3/s3_store.ts";
import { waitFor } from "../../lib/testing/wait.ts";
import { TOPICS_PREFIX } from "../../storage/remote/layout.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { S3Proxy } from "../../tests/support/s3_proxy.ts";
import { S3_ENV, type S3Server, startS3Server } from "../../tests/support/s3_server.ts";
import { Broker, type Configs } from "../brokers/broker.ts";
import { takhin } from "../brokers/takhin.ts";
import type { PartContext } from "../parts/part.ts";
import { TAKHIN, type Target } from "../results.ts";

/** The column of a broker without tiered storage, or of a download without a broker. */
export const BASELINE = "baseline";

/** Much shorter than the default, so that uploads start within a measurement. */
export const TASK_INTERVAL_MS = 250;

export const WAIT = { timeoutMs: 300_000, intervalMs: 100 } as const;

const COMMON_CONFIGS: Configs = {
  // With the default ports, only the first of two brokers would start these services.
  "takhin.http.address": "127.0.0.1:0",
  "takhin.registry.address": "127.0.0.1:0",
  "takhin.proxy.address": "127.0.0.1:0",
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": String(TASK_INTERVAL_MS),
};

/** A bound that is a multiple of the baseline's value. */
export function ofBaseline(bound: "at least" | "at most", share: number): Target {
  return {
    text: `${bound} ${share} x baseline`,
    holds(value, baseline) {
      if (baseline === null) return null;
      return bound === "at least" ? value >= baseline * share : value <= baseline * share;
    },
  };
}

export class Setup implements AsyncDisposable {
  private readonly store: S3Store;
  /** Kills MinIO if the run is interrupted. */
  private readonly onUnload = () => void this.server.close();

  private constructor(
    readonly context: PartContext,
    readonly server: S3Server,
    readonly proxy: S3Proxy,
    readonly directory: string,
  ) {
    const { bucket, endpoint } = server;
    this.store = new S3Store({ bucket, prefix: "", endpoint, region: null });
    addEventListener("unload", this.onUnload);
  }

  static async create(context: PartContext): Promise<Setup> {
    // The brokers inherit the environment.
    for (const [name, value] of Object.entries(S3_ENV)) Deno.env.set(name, value);
    const directory = await Deno.makeTempDir({ dir: context.directory });
    const server = await startS3Server({ parent: directory });
    return new Setup(context, server, await S3Proxy.start(server.endpoint), directory);
  }

  /** Starts the broker with tiered storage. After a restart, it has the same data. */
  startTiered(endpoint = this.server.endpoint, configs: Configs = {}): Promise<Broker> {
    return this.start(TAKHIN, { ...this.tieredConfigs(endpoint), ...configs });
  }

  tieredConfigs(endpoint: string): Configs {
    return {
      "remote.log.storage.system.enable": "true",
      "remote.log.manager.task.interval.ms": String(TASK_INTERVAL_MS),
      "takhin.remote.url": `s3://${this.server.bucket}`,
      "takhin.remote.endpoint": endpoint,
      "takhin.remote.new.topics": "true",
    };
  }

  startBaseline(): Promise<Broker> {
    return this.start(BASELINE, {});
  }

  /** Brokers with the same name have the same data. */
  async start(name: string, configs: Configs): Promise<Broker> {
    const directory = `${this.directory}/${name}`;
    await Deno.mkdir(directory, { recursive: true });
    return await Broker.start(
      takhin(name, PROJECT, () => ({ ...COMMON_CONFIGS, ...configs })),
      directory,
    );
  }

  /** Returns the objects of a topic, sorted by key, and so by offset. */
  async objectsOf(topic: string): Promise<ListedObject[]> {
    const pages = await Array.fromAsync(listPages(this.store, TOPICS_PREFIX));
    return pages.flatMap(({ objects }) => objects)
      .filter(({ key }) => key.startsWith(`${TOPICS_PREFIX}${topic}.`))
      .sort((a, b) => a.key < b.key ? -1 : 1);
  }

  /** Also waits for the deletion of the objects, which would slow down the next measurement. */
  async deleteTopic(broker: Broker, topic: string): Promise<void> {
    await broker.deleteTopic(topic);
    const isEmpty = async () => (await this.objectsOf(topic)).length === 0 || null;
    await waitFor(isEmpty, `the objects of ${topic} to be deleted`, WAIT);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Broker.killAll();
    removeEventListener("unload", this.onUnload);
    this.store.close();
    await this.proxy.close();
    await this.server.close();
    await Deno.remove(this.directory, { recursive: true });
  }
}

/** Clusters with a directory store or the emulator in `TEST_STORE`, and the commands that inspect and restore it. */
import { pathToFileURL } from "node:url";
import { lines, type Run, run } from "../../../cli/testing/run.ts";
import { readLatestCheckpoint } from "../../../cluster/remote_restore/checkpoint.ts";
import type { StoreStatus } from "../../../cluster/remote_restore/status.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import type { ObjectStore, StoreLocation } from "../../../lib/object_store/object_store.ts";
import { openStore } from "../../../lib/object_store/open_store.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { type Cluster, startCluster } from "../../../server/local_cluster/start_cluster.ts";
import { KEYLESS } from "../../../storage/encryption/batch_cipher.ts";
import {
  emptyEmulatedStore,
  IS_EMULATOR_SELECTED,
} from "../../support/emulators/selected_store.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

export const KEYS = { "takhin.encryption.keys": `first=${new Uint8Array(32).fill(7).toBase64()}` };

type Configs = Readonly<Record<string, string>>;

export function succeeded({ code, out, err }: Run): string {
  assertEquals(code, 0, `${out}${err}`);
  return out;
}

export class Site implements AsyncDisposable {
  /** The warnings and errors of all nodes. */
  readonly logged: string[] = [];
  private files = 0;

  private constructor(
    readonly directory: TemporaryDirectory,
    private readonly location: StoreLocation,
    readonly store: ObjectStore,
    private readonly extra: Configs,
  ) {}

  static async create(extra: Configs = {}): Promise<Site> {
    const directory = await TemporaryDirectory.create();
    const location = IS_EMULATOR_SELECTED
      ? await emptyEmulatedStore()
      : { url: pathToFileURL(directory.join("store")).href, endpoint: null, region: null };
    return new Site(directory, location, await openStore(location), extra);
  }

  get url(): string {
    return this.location.url;
  }

  /** The configs that point a node at the store. */
  get storeConfigs(): Configs {
    const { url, endpoint } = this.location;
    return { "takhin.remote.url": url, ...endpoint && { "takhin.remote.endpoint": endpoint } };
  }

  start(data: string, nodes: number, configs: Configs = {}): Promise<Cluster> {
    const record = (message: string, fields?: object) =>
      void this.logged.push(`${message} ${JSON.stringify(fields)}`);
    const config = {
      "log.dirs": this.directory.join(data),
      "remote.log.storage.system.enable": "true",
      ...this.storeConfigs,
      "takhin.remote.lag.ms": "0",
      "remote.log.manager.task.interval.ms": "50",
      "offsets.topic.num.partitions": "2",
      "transaction.state.log.num.partitions": "1",
      ...this.extra,
      ...configs,
    };
    const logger = { ...silentLog, level: "warn" as const, warn: record, error: record };
    return startCluster({ nodes, config, logger });
  }

  remote(command: string, ...args: string[]): Promise<Run> {
    const { url, endpoint } = this.location;
    const endpointOption = endpoint === null ? [] : ["--endpoint", endpoint];
    return run("remote", command, "--url", url, ...endpointOption, ...args);
  }

  restore(data: string, ...args: string[]): Promise<Run> {
    const settings = Object.entries(this.extra).map((entry) => `--set=${entry.join("=")}`);
    return this.remote("restore", "--data", this.directory.join(data), ...settings, ...args);
  }

  async status(): Promise<StoreStatus> {
    return JSON.parse(succeeded(await this.remote("status", "--json")));
  }

  async file(content: string, suffix = ""): Promise<string> {
    const path = this.directory.join(`input-${this.files++}${suffix}`);
    await Deno.writeTextFile(path, content);
    return path;
  }

  async untilCheckpoint(isExpected: (image: MetadataImage) => boolean): Promise<void> {
    await waitUntil(async () => {
      const checkpoint = await readLatestCheckpoint(this.store, KEYLESS);
      return checkpoint !== null && isExpected(checkpoint.image);
    }, `a checkpoint with ${isExpected}`);
  }

  /** Waits until the end offsets of each topic's partitions add up to at least the given number. */
  async untilUploaded(ends: Readonly<Record<string, number>>): Promise<void> {
    // The command fails until the cluster has claimed the store.
    await this.untilCheckpoint(() => true);
    await waitUntil(async () => {
      const { partitions } = await this.status();
      return Object.entries(ends).every(([name, end]) =>
        partitions.reduce((sum, each) => sum + (each.topic === name ? each.endOffset : 0), 0) >= end
      );
    }, `the uploads of ${Object.keys(ends)}`);
  }

  untilLogged(text: string): Promise<void> {
    return waitUntil(() => this.logged.some((line) => line.includes(text)), text);
  }

  /** Returns helpers that run client commands against a cluster, and require them to succeed. */
  clientOf({ bootstrapServers }: Cluster) {
    const command = async (...args: string[]) =>
      succeeded(await run(...args, "-b", bootstrapServers));
    return {
      command,
      create: (topic: string, options: string[], ...configs: string[]) =>
        command("topic", "create", topic, ...options, ...configs.map((each) => `--config=${each}`)),
      produce: async (topic: string, records: readonly string[], ...args: string[]) =>
        command("produce", topic, "-f", await this.file(`${records.join("\n")}\n`), ...args),
      consume: async (topic: string, ...args: string[]) =>
        lines(await command("consume", topic, ...args)),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.store.close();
    return this.directory[Symbol.asyncDispose]();
  }
}

/** A node with one log directory on each of several in-memory disks, which a test can make fail. */
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { errorName } from "../../protocol/errors.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { batchOf, produceBatch } from "./wire_records.ts";
import { type Configs, describeTopics, TestBroker } from "./test_broker.ts";
import type { WireClient } from "./wire_client.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

interface MultiDiskNodeOptions {
  readonly disks?: number;
  /** The disks in the initial `log.dirs` (default: all). */
  readonly logDirs?: readonly number[];
  /** The disk of the metadata log (default: the first of `log.dirs`). */
  readonly metadata?: number;
}

export class MultiDiskNode implements AsyncDisposable {
  readonly files = new MemoryFiles();
  private readonly broken = new Set<string>();
  private running: { node: TestBroker; client: WireClient } | null = null;

  private constructor(
    /**
     * The directory of each disk. They exist on the real file system, because the locks are real.
     */
    readonly paths: readonly string[],
  ) {
    this.files.failure = (operation, path) => {
      const isBroken = [...this.broken].some((each) => path.startsWith(each));
      // Opening succeeds; a file that is being created fails at its first write.
      return isBroken && operation !== "open" ? new FileSystemError("EIO", path) : null;
    };
  }

  static async start(
    { disks = 3, logDirs, metadata }: MultiDiskNodeOptions = {},
  ): Promise<MultiDiskNode> {
    const paths = await Promise.all(
      Array.from({ length: disks }, () => Deno.makeTempDir({ prefix: "takhin_" })),
    );
    const machine = new MultiDiskNode(paths);
    const metadataConfig: Configs = metadata === undefined
      ? {}
      : { "metadata.log.dir": paths[metadata] };
    const node = await TestBroker.start({
      ...machine.logDirs(...(logDirs ?? paths.keys())),
      ...metadataConfig,
      "offsets.topic.num.partitions": "3",
    }, { files: machine.files });
    machine.running = { node, client: await node.connect() };
    return machine;
  }

  get node(): TestBroker {
    return this.running!.node;
  }

  get client(): WireClient {
    return this.running!.client;
  }

  break(disk: number): void {
    this.broken.add(this.paths[disk]);
  }

  repair(disk: number): void {
    this.broken.delete(this.paths[disk]);
  }

  async restart(configs: Configs = {}): Promise<void> {
    const { node, client } = this.running!;
    client.close();
    await node.restart({ configs });
    this.running = { node, client: await node.connect() };
  }

  /** Returns a `log.dirs` config with the directories of these disks. */
  logDirs(...disks: number[]): Configs {
    return { "log.dirs": disks.map((disk) => this.paths[disk]).join(",") };
  }

  /** Produces to a partition. Returns the error name. */
  async produce(topic: string, partition: number, value = "x"): Promise<string> {
    const response = await produceBatch(this.client, topic, batchOf([value]), { partition });
    return errorName(response.errorCode);
  }

  private async describe() {
    return (await this.client.request(DescribeLogDirs, 4, { topics: null })).results;
  }

  /** Returns the disk of each partition of a topic, or -1 if it has none. */
  async disksOf(topic: string, partitions: number): Promise<number[]> {
    const disks = Array<number>(partitions).fill(-1);
    for (const { logDir, topics } of await this.describe()) {
      const found = topics.find(({ name }) => name === topic)?.partitions ?? [];
      for (const each of found) disks[each.partitionIndex] = this.paths.indexOf(logDir);
    }
    return disks;
  }

  /** Returns the error name of each directory in the DescribeLogDirs response. */
  async directoryErrors(): Promise<string[]> {
    return (await this.describe()).map(({ errorCode }) => errorName(errorCode));
  }

  /** Returns the leader of each partition of a topic. */
  async leaders(topic: string): Promise<number[]> {
    const [{ partitions }] = await describeTopics(this.client, topic);
    return partitions.map(({ leaderId }) => leaderId);
  }

  /**
   * Waits until a partition has no leader, which means that the controller knows of the directory
   * failure.
   */
  awaitNoLeader(topic: string, partition: number): Promise<void> {
    return waitUntil(async () => (await this.leaders(topic))[partition] === -1);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.broken.clear();
    await this.running?.node[Symbol.asyncDispose]();
    for (const path of this.paths) await Deno.remove(path, { recursive: true });
  }
}

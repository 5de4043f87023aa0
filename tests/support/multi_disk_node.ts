/** A node with a log directory on each of several disks in memory, which a test can break. */
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { errorName } from "../../protocol/errors.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { batchOf, produceBatch } from "./wire_records.ts";
import { type Configs, describeTopics, TestBroker } from "./test_broker.ts";
import type { WireClient } from "./wire_client.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

interface MachineOptions {
  readonly disks?: number;
  /** The disks whose folders are `log.dirs` at first; all of them unless given. */
  readonly logDirs?: readonly number[];
  /** The disk of the metadata log; the first of `log.dirs` unless given. */
  readonly metadata?: number;
}

export class Machine implements AsyncDisposable {
  readonly files = new MemoryFiles();
  private readonly broken = new Set<string>();
  private running: { node: TestBroker; client: WireClient } | null = null;

  private constructor(
    /** The folder of each disk. (The locks on them are the system's, so they exist.) */
    readonly paths: readonly string[],
  ) {
    this.files.failure = (operation, path) => {
      const isBroken = [...this.broken].some((each) => path.startsWith(each));
      // Opening counts as well where something is made, which writing then tells.
      return isBroken && operation !== "open" ? new FileSystemError("EIO", path) : null;
    };
  }

  static async start({ disks = 3, logDirs, metadata }: MachineOptions = {}): Promise<Machine> {
    const paths = await Promise.all(
      Array.from({ length: disks }, () => Deno.makeTempDir({ prefix: "takhin_" })),
    );
    const machine = new Machine(paths);
    const apart: Configs = metadata === undefined ? {} : { "metadata.log.dir": paths[metadata] };
    const node = await TestBroker.start({
      ...machine.logDirs(...(logDirs ?? paths.keys())),
      ...apart,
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

  mend(disk: number): void {
    this.broken.delete(this.paths[disk]);
  }

  async restart(configs: Configs = {}): Promise<void> {
    const { node, client } = this.running!;
    client.close();
    await node.restart({ configs });
    this.running = { node, client: await node.connect() };
  }

  /** `log.dirs` with the folders of these disks. */
  logDirs(...disks: number[]): Configs {
    return { "log.dirs": disks.map((disk) => this.paths[disk]).join(",") };
  }

  /** Writes to a partition. Returns the error's name. */
  async produce(topic: string, partition: number, value = "x"): Promise<string> {
    const answer = await produceBatch(this.client, topic, batchOf([value]), { partition });
    return errorName(answer.errorCode);
  }

  private async describe() {
    return (await this.client.request(DescribeLogDirs, 4, { topics: null })).results;
  }

  /** The disk that each partition of a topic lies on; -1 for none. */
  async placesOf(topic: string, partitions: number): Promise<number[]> {
    const places = Array<number>(partitions).fill(-1);
    for (const { logDir, topics } of await this.describe()) {
      const found = topics.find(({ name }) => name === topic)?.partitions ?? [];
      for (const each of found) places[each.partitionIndex] = this.paths.indexOf(logDir);
    }
    return places;
  }

  /** The error that each directory is described with, in the order of the answer. */
  async directoryErrors(): Promise<string[]> {
    return (await this.describe()).map(({ errorCode }) => errorName(errorCode));
  }

  /** The leaders of a topic's partitions, in order. */
  async leaders(topic: string): Promise<number[]> {
    const [{ partitions }] = await describeTopics(this.client, topic);
    return partitions.map(({ leaderId }) => leaderId);
  }

  /** Waits until a partition has no leader: the controller has heard that its directory failed. */
  noLeader(topic: string, partition: number): Promise<void> {
    return waitUntil(async () => (await this.leaders(topic))[partition] === -1);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.broken.clear();
    await this.running?.node[Symbol.asyncDispose]();
    for (const path of this.paths) await Deno.remove(path, { recursive: true });
  }
}

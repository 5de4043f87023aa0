/** Two in-process nodes on loopback ports: a source, and a cluster that can mirror it. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { type Run, run } from "../../../cli/testing/run.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import type { StartOptions } from "../../../server/start_broker.ts";
import { type Configs, TestBroker } from "../test_broker.ts";

type NodeOptions = Omit<StartOptions, "config" | "logger">;

/** Internal topics with one partition are created faster. */
const DEFAULTS: Configs = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.initial.rebalance.delay.ms": "0",
};

export class PairNode implements AsyncDisposable {
  readonly address: string;
  readonly client: ClusterClient;

  private constructor(readonly node: TestBroker) {
    this.address = `127.0.0.1:${node.port}`;
    this.client = new ClusterClient({ bootstrapServers: this.address });
  }

  static async start(configs?: Configs, options?: NodeOptions): Promise<PairNode> {
    return new PairNode(await TestBroker.start({ ...DEFAULTS, ...configs }, options));
  }

  /** Runs a command against this node. Commands must not overlap, because they capture the output. */
  run(...args: string[]): Promise<Run> {
    return run(...args, "--bootstrap-server", this.address);
  }

  /** Like `run`, but requires exit code 0, and returns the standard output. */
  async succeed(...args: string[]): Promise<string> {
    const { code, out, err } = await this.run(...args);
    assertEquals(code, 0, `${args.join(" ")}: ${out}${err}`);
    return out;
  }

  stop(): Promise<void> {
    return this.node.broker.close();
  }

  /** Restarts the node on the same port, also after `stop`. */
  restart({ crash = false, configs = {} as Configs } = {}): Promise<void> {
    const listeners = `PLAINTEXT://${this.address}`;
    return this.node.restart({ crash, configs: { listeners, ...configs } });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.node[Symbol.asyncDispose]();
  }
}

export interface PairOptions {
  readonly source?: Configs;
  readonly mirror?: Configs;
  readonly sourceOptions?: NodeOptions;
  readonly mirrorOptions?: NodeOptions;
}

export class MirrorPair implements AsyncDisposable {
  private constructor(readonly source: PairNode, readonly mirror: PairNode) {}

  /** Starts both nodes. Nothing is copied before `startMirror`. */
  static async start(options: PairOptions = {}): Promise<MirrorPair> {
    await using started = new AsyncDisposableStack();
    const source = started.use(await PairNode.start(options.source, options.sourceOptions));
    const mirror = await PairNode.start(options.mirror, options.mirrorOptions);
    started.move();
    return new MirrorPair(source, mirror);
  }

  async startMirror(...options: string[]): Promise<void> {
    await this.mirror.succeed("mirror", "start", "--source", this.source.address, ...options);
  }

  /** Waits until every selected topic has reached the source's current end. */
  async caughtUp(): Promise<void> {
    await this.mirror.succeed("mirror", "status", "--wait", "--timeout", "60");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.mirror[Symbol.asyncDispose]();
    await this.source[Symbol.asyncDispose]();
  }
}

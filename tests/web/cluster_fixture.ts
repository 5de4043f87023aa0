/** Three node processes, and browser pages of the console of node 1, which stays up. */
import { waitUntil } from "../../lib/testing/wait.ts";
import { launchThreeNodes } from "../support/processes/node_cluster.ts";
import type { NodeProcess } from "../support/processes/node_process.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import type { Browser } from "./browser.ts";
import { consoleUrl, PageFixture } from "./console_fixture.ts";

const SETTINGS = {
  "listeners": "PLAINTEXT://127.0.0.1:0",
  "takhin.http.address": "127.0.0.1:0",
  // With two replicas, a broker can be drained.
  "default.replication.factor": "2",
  "min.insync.replicas": "1",
  "offsets.topic.replication.factor": "2",
  "offsets.topic.num.partitions": "3",
  "auto.leader.rebalance.enable": "false",
};

export class ClusterFixture extends PageFixture {
  readonly nodes = new Map<number, NodeProcess>();

  private constructor(browser: Browser, private readonly directory: TemporaryDirectory) {
    super(browser);
  }

  static async open(browser: Browser): Promise<ClusterFixture> {
    const fixture = new ClusterFixture(browser, await TemporaryDirectory.create());
    try {
      await launchThreeNodes({ ...SETTINGS, "log.dirs": fixture.directory.path }, fixture.nodes);
      using client = fixture.node.client();
      await waitUntil(async () => (await client.nodes()).length === 3, "three brokers", {
        intervalMs: 50,
      });
      return fixture;
    } catch (error) {
      await fixture[Symbol.asyncDispose]();
      throw error;
    }
  }

  get node(): NodeProcess {
    return this.nodes.get(1)!;
  }

  get url(): string {
    return consoleUrl(this.node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.closePages();
    await Promise.all(this.nodes.values().map((node) => node.kill()));
    await this.directory[Symbol.asyncDispose]();
  }
}

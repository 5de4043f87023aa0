/**
 * `upgrade`: a rolling upgrade from the previous release and a rollback, on secured nodes.
 * Transactions, a share group, two connectors and tiered storage run throughout.
 */
import { groupResource, writeConfigs } from "../../../client/admin/configs.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { committedValues } from "../../support/client/topic_contents.ts";
import {
  extractPreviousRelease,
  PREVIOUS_RELEASE,
} from "../../support/processes/previous_release.ts";
import { startS3Server } from "../../support/s3_server.ts";
import { addTopic, addTopics } from "../../support/topics.ts";
import { takhinClient } from "../clients/security.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Check, Report } from "../report.ts";
import { JOB_GROUP_CONFIGS, JOB_PARTITIONS, JOBS, ShareWorkers } from "../share/workers.ts";
import { MixedCluster, type Software, WAIT_TIMEOUT_MS } from "./cluster.ts";
import { activeController } from "./controller.ts";
import { LOAD_SECURITY, parseLayout, type PlannedNode } from "./layout.ts";
import { Load } from "./load.ts";
import { Milestones } from "./milestones.ts";
import { requireNoLoggedFaults } from "./node_logs.ts";
import { TieredPipeline } from "./tiered_pipeline.ts";

const ROLES = ["combined", "dedicated"];
const PREVIOUS = "the previous release";
/** The brokers' maximum. */
const TRANSACTION_TIMEOUT_MS = 900_000;

/** Opens two transactions in a new topic. The returned check commits one and aborts the other. */
async function openTransactions(client: ClusterClient, topic: string): Promise<Check> {
  const open = async (outcome: string): Promise<TransactionalProducer> => {
    const producer = await TransactionalProducer.create(client, {
      transactionalId: `${topic}-${outcome}`,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
    });
    const value = new TextEncoder().encode(outcome);
    await producer.send([{ topic, partition: 0, value, timestamp: Date.now() }]);
    return producer;
  };
  const aborted = await open("aborted");
  const committed = await open("committed");
  return async () => {
    await aborted.abort();
    await committed.commit();
    assertEquals(await committedValues(client, topic), ["committed"]);
  };
}

class Upgrade {
  private readonly milestones: Milestones;

  constructor(
    private readonly cluster: MixedCluster,
    private readonly load: Load,
    private readonly workers: ShareWorkers,
    private readonly pipeline: TieredPipeline,
    private readonly client: ClusterClient,
  ) {
    this.milestones = new Milestones(cluster);
  }

  *steps(): Generator<readonly [name: string, check: Check]> {
    const { cluster, load, workers, pipeline, client } = this;
    yield [`${PREVIOUS_RELEASE.version} starts and serves the load`, () => this.start()];
    yield ["all nodes are upgraded", () => this.replaceAll("Takhin", "upgrade")];
    yield ["all nodes are rolled back", () => this.replaceAll(PREVIOUS, "rollback")];
    yield ["each record was processed exactly once", () => load.finish()];
    yield ["the share group lost no record", () => workers.finish()];
    yield ["the share group repeated no committed record", () => workers.requireNoRedelivery()];
    yield ["the tiered topic and its archive have each line once", () => pipeline.finish(client)];
    yield ["no node logged an error", () => requireNoLoggedFaults(cluster)];
  }

  private async start(): Promise<void> {
    const { cluster } = this;
    await extractPreviousRelease(cluster.previousSource);
    await cluster.startTogether(cluster.nodes, PREVIOUS);
    await this.load.start();
    await cluster.withAdmin(async (admin) => {
      await addTopics(admin, [{ name: JOBS, partitions: JOB_PARTITIONS }]);
      await writeConfigs(admin, groupResource(JOBS), Object.entries(JOB_GROUP_CONFIGS));
    });
    await this.workers.start(cluster.bootstrap, LOAD_SECURITY);
    await this.pipeline.start(cluster);
    await this.waitForProgress();
    await this.milestones.add();
  }

  private async waitForProgress(): Promise<void> {
    await Promise.all([
      this.load.waitForProgress(),
      this.workers.waitForProgress(),
      this.pipeline.waitForProgress(this.client),
    ]);
  }

  /** Two transactions in `topic` stay open throughout. */
  private async replaceAll(software: Software, topic: string): Promise<void> {
    const { cluster, load, milestones } = this;
    await cluster.withAdmin((admin) => addTopic(admin, topic));
    await cluster.waitUntilInSync();
    const endTransactions = await openTransactions(this.client, topic);
    for (const node of cluster.nodes) {
      // A rollback often follows a crash, so the previous release must also recover the new files.
      const hasCrashed = software === PREVIOUS && node === cluster.brokers[0];
      await (hasCrashed ? cluster.process(node).kill() : cluster.process(node).stop());
      await this.rejoin(node, software);
      if (node === cluster.brokers[1]) {
        const { node: controller } = await activeController(cluster);
        await cluster.process(controller).kill();
        await load.waitForProgress();
        await this.rejoin(controller, cluster.software(controller));
      }
      await milestones.add();
      await milestones.verify();
    }
    await endTransactions();
  }

  private async rejoin(node: PlannedNode, software: Software): Promise<void> {
    const { cluster } = this;
    await cluster.start(node, software);
    await cluster.waitUntilInSync();
    // The node must also lead partitions, and coordinate groups and transactions.
    await cluster.command("cluster", "elect-leaders");
    await this.waitForProgress();
  }
}

export async function upgrade(report: Report): Promise<void> {
  for (const roles of report.sample(ROLES, 1)) {
    const directory = await emptyDirectory(dataDirectory(`upgrade/${roles}`));
    await using s3 = await startS3Server();
    using pipeline = new TieredPipeline(directory, s3);
    const layout = {
      ...parseLayout(`current-${roles}-static-secured`),
      loadSecurity: LOAD_SECURITY,
      configs: { "share.coordinator.state.topic.num.partitions": "3", ...pipeline.nodeConfigs },
      environment: s3.env,
    };
    await using cluster = new MixedCluster(layout, directory);
    await using load = new Load(cluster);
    await using workers = new ShareWorkers(directory);
    using client = takhinClient(cluster.bootstrap, LOAD_SECURITY, WAIT_TIMEOUT_MS);
    for (const [step, check] of new Upgrade(cluster, load, workers, pipeline, client).steps()) {
      if (!await report.check(`${roles} controllers: ${step}`, check)) break;
    }
  }
}

/**
 * `metadata_snapshots`: both brokers alternate on one cluster's metadata log, and each takes
 * snapshots and deletes the log before them. The ACLs, SCRAM credentials and quotas that Kafka
 * wrote must survive Takhin's snapshots.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { mustRun } from "../../support/processes/run.ts";
import { type RunningNode, startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { takhinCommand } from "../../support/processes/takhin.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory, filesBelow } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** A few changes trigger a snapshot, and a second snapshot lets the first be deleted. */
const CONFIG = {
  "metadata.log.max.record.bytes.between.snapshots": "2000",
  "metadata.max.retention.bytes": "2000",
  "internal.metadata.log.segment.bytes": "8192",
  "internal.metadata.delete.delay.millis": "0",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

/** Kafka checks for deletable files once a minute. Takhin also checks after each snapshot. */
const CLEANED_TIMEOUT_MS = 150_000;

/** Interval for polling whether the old files have been deleted. */
const CLEANER_POLL_MS = 500;

const USER = ["--entity-type", "users", "--entity-name", "alice"];

/** Metadata that is created through Kafka and that Takhin must preserve. */
const ACCESS_COMMANDS = [
  ["kafka-acls", "--add", "--allow-principal", "User:alice", "--operation", "read", "--topic", "*"],
  [
    "kafka-acls",
    "--add",
    "--deny-principal",
    "User:bob",
    "--deny-host",
    "10.0.0.1",
    "--operation",
    "all",
    "--group",
    "team-",
    "--resource-pattern-type",
    "prefixed",
  ],
  ["kafka-configs", "--alter", ...USER, "--add-config", "SCRAM-SHA-256=[password=secret]"],
  ["kafka-configs", "--alter", ...USER, "--add-config", "SCRAM-SHA-512=[password=secret]"],
  ["kafka-configs", "--alter", ...USER, "--add-config", "request_percentage=12.5"],
  [
    "kafka-configs",
    "--alter",
    "--entity-type",
    "clients",
    "--entity-default",
    "--add-config",
    "consumer_byte_rate=4096",
  ],
] as const;

/** The record types that these commands produce. */
const ACCESS_RECORDS = [
  "ACCESS_CONTROL_ENTRY_RECORD",
  "USER_SCRAM_CREDENTIAL_RECORD",
  "CLIENT_QUOTA_RECORD",
];

class Cluster {
  private constructor(
    private readonly site: NodeSite,
    private readonly tools: KafkaTools,
  ) {}

  static async create(tools: KafkaTools): Promise<Cluster> {
    const directory = await emptyDirectory(dataDirectory("metadata_snapshots"));
    return new Cluster(await createSite(directory, CONFIG), tools);
  }

  /**
   * Calls `run` with a broker that runs on the cluster's log directory, then shuts it down
   * gracefully.
   */
  private async with(
    node: RunningNode,
    run: (node: RunningNode) => Promise<void>,
  ): Promise<void> {
    await using running = node;
    await run(running);
    await running.stop();
  }

  async withKafka(run: (node: RunningNode) => Promise<void>): Promise<void> {
    await this.with(await startKafka(this.site), run);
  }

  async withTakhin(run: (node: RunningNode) => Promise<void>): Promise<void> {
    await this.with(await startTakhin(this.site), run);
  }

  tool(node: RunningNode, [tool, ...args]: readonly [string, ...string[]]): Promise<string> {
    return this.tools.mustRun(tool as Parameters<KafkaTools["mustRun"]>[0], [
      "--bootstrap-server",
      node.bootstrap,
      ...args,
    ]);
  }

  /** Creates topics, deletes every second one, and sets a config on the rest. */
  async changeTopics(node: RunningNode, prefix: string): Promise<void> {
    const names = Array.from({ length: 4 }, (_, i) => `${prefix}-${i}`);
    for (const topic of names) {
      await this.tool(node, ["kafka-topics", "--create", "--partitions", "5", "--topic", topic]);
    }
    await eventually(`${prefix} topics are listed`, async (observe) => {
      const listed = await this.tool(node, ["kafka-topics", "--list"]);
      observe(listed);
      return names.every((name) => listed.includes(`${name}\n`)) ? true : undefined;
    });
    for (const [i, topic] of names.entries()) {
      const entity = ["--entity-type", "topics", "--entity-name", topic];
      await this.tool(
        node,
        i % 2 === 0
          ? ["kafka-topics", "--delete", "--topic", topic]
          : ["kafka-configs", "--alter", ...entity, "--add-config", `retention.ms=${1000 + i}`],
      );
    }
  }

  /** Describes the topics. Works with both brokers. */
  async describeTopics(node: RunningNode): Promise<string> {
    const topics = await this.tool(node, ["kafka-topics", "--describe"]);
    return topics.split("\n").sort().join("\n");
  }

  /** Describes the ACLs, credentials and quotas. Works only with Kafka. */
  async describeAccess(node: RunningNode): Promise<string> {
    const outputs = [
      await this.tool(node, ["kafka-acls", "--list"]),
      await this.tool(node, ["kafka-configs", "--describe", "--entity-type", "users"]),
      await this.tool(node, ["kafka-configs", "--describe", "--entity-type", "clients"]),
    ];
    // The lines, and the credentials within a line, are in hash map order.
    return outputs.join("").split(/\n|, | are /).sort().join("\n");
  }

  private async metadataFiles(suffix: string): Promise<string[]> {
    const files = await filesBelow(joinPath(this.site.data, "__cluster_metadata-0"));
    return files.filter((path) => path.endsWith(suffix));
  }

  /**
   * Changes topics until there is a new snapshot and, unless `skipDeletion` is set, the earlier
   * snapshots and the first segment are deleted.
   */
  async replaceAll(node: RunningNode, prefix: string, skipDeletion = false): Promise<void> {
    const before = await this.metadataFiles(".checkpoint");
    await this.changeTopics(node, prefix);
    let value = 0;
    await eventually("old snapshots and segments are deleted", async (observe) => {
      const entity = ["--entity-type", "topics", "--entity-name", `${prefix}-1`];
      const config = ["--add-config", `retention.ms=${++value}`];
      await this.tool(node, ["kafka-configs", "--alter", ...entity, ...config]);
      const found = await this.metadataFiles(".checkpoint");
      const [first] = await this.metadataFiles(".log");
      observe([...found, first].map((path) => path.split("/").at(-1)).join(" "));
      const hasNewSnapshot = found.some((path) => !before.includes(path));
      const isReplaced = hasNewSnapshot && !found.some((path) => before.includes(path)) &&
        !first.endsWith(`/${"0".repeat(20)}.log`);
      if (isReplaced || (hasNewSnapshot && skipDeletion)) return true;
      // Only the deletion is still pending. Kafka needs a second snapshot before it deletes the
      // first.
      if (hasNewSnapshot) await new Promise((resolve) => setTimeout(resolve, CLEANER_POLL_MS));
    }, CLEANED_TIMEOUT_MS);
  }

  /** Returns the record types in the newest snapshot, as decoded by kafka-dump-log. */
  async snapshotTypes(): Promise<string[]> {
    const newest = (await this.metadataFiles(".checkpoint")).at(-1)!;
    const output = await this.tools.mustRun("kafka-dump-log", [
      "--cluster-metadata-decoder",
      "--files",
      newest,
    ]);
    const failed = /^.*Error at .*$/m.exec(output);
    requireTrue(failed === null, failed?.[0] ?? "");
    return Array.from(output.matchAll(/"type":"([A-Z_]+)"/g), ([, type]) => type);
  }

  async requireDumped(): Promise<string> {
    const files = [
      ...await this.metadataFiles(".log"),
      ...await this.metadataFiles(".checkpoint"),
    ];
    const command = takhinCommand("dump-log", "--records", ...files);
    const output = new TextDecoder().decode(await mustRun(command));
    requireTrue(output.includes("control: SNAPSHOT_HEADER"), "the output has no snapshot header");
    return `${files.length} files`;
  }
}

export async function metadataSnapshots(report: Report, tools: KafkaTools): Promise<void> {
  const cluster = await Cluster.create(tools);
  if (report.isSmall) {
    report.notRun("waiting for Apache Kafka to delete the log before its snapshots");
  }
  let topics = "";
  let access = "";
  await report.checkInOrder({
    "Apache Kafka writes all kinds of metadata and takes snapshots": () =>
      cluster.withKafka(async (node) => {
        for (const command of ACCESS_COMMANDS) await cluster.tool(node, command);
        await cluster.replaceAll(node, "kafka", report.isSmall);
        topics = await cluster.describeTopics(node);
        access = await cluster.describeAccess(node);
        requireTrue(access.includes("SCRAM-SHA-512") && access.includes("User:bob"), access);
      }),
    "Takhin starts from Kafka's snapshots and replaces them": () =>
      cluster.withTakhin(async (node) => {
        requireSame(await cluster.describeTopics(node), topics, "topics");
        await cluster.replaceAll(node, "takhin");
        topics = await cluster.describeTopics(node);
      }),
    "kafka-dump-log finds the ACLs, credentials and quotas in Takhin's snapshot": async () => {
      const types = await cluster.snapshotTypes();
      for (const type of ACCESS_RECORDS) {
        requireTrue(types.includes(type), `the snapshot has no ${type}`);
      }
      return `${types.length} records`;
    },
    "takhin dump-log reads the snapshots": () => cluster.requireDumped(),
    "Takhin starts from its own snapshots": () =>
      cluster.withTakhin(async (node) => {
        requireSame(await cluster.describeTopics(node), topics, "topics");
      }),
    "Apache Kafka starts from Takhin's snapshots with all metadata intact": () =>
      cluster.withKafka(async (node) => {
        requireSame(await cluster.describeTopics(node), topics, "topics");
        requireSame(await cluster.describeAccess(node), access, "ACLs, credentials and quotas");
      }),
  });
}

/**
 * `snapshots`: the metadata of one cluster goes back and forth between both brokers, each of which
 * takes snapshots and deletes the log before them. What only Kafka knows, such as ACLs, SCRAM
 * credentials and quotas, must come back to it through snapshots of this broker.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../eventually.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import {
  makeSite,
  type NodeSite,
  type RunningNode,
  startKafka,
  startTakhin,
  takhinCommand,
} from "../nodes.ts";
import { dataFolder, emptyFolder, filesBelow } from "../paths.ts";
import { mustRun } from "../processes.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** Some changes are enough for a snapshot, and two of these for the older one to go. */
const CONFIG = {
  "metadata.log.max.record.bytes.between.snapshots": "2000",
  "metadata.max.retention.bytes": "2000",
  "internal.metadata.log.segment.bytes": "8192",
  "internal.metadata.delete.delay.millis": "0",
};

/** Takhin has no authorizer yet. */
const KAFKA_CONFIG = [
  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users=User:ANONYMOUS",
  "",
].join("\n");

/** Kafka looks each minute for what it may delete, this broker also after a snapshot. */
const CLEANED_TIMEOUT_MS = 150_000;

/** How often it is looked whether it has, in milliseconds. */
const CLEANER_LOOK_MS = 500;

const USER = ["--entity-type", "users", "--entity-name", "alice"];

/** What Kafka is told that Takhin only keeps. */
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

/** The types of the records that these come to. */
const ACCESS_RECORDS = [
  "ACCESS_CONTROL_ENTRY_RECORD",
  "USER_SCRAM_CREDENTIAL_RECORD",
  "CLIENT_QUOTA_RECORD",
];

class Cluster {
  private constructor(
    private readonly site: NodeSite,
    private readonly kafkaSite: NodeSite,
    private readonly tools: KafkaTools,
  ) {}

  static async make(tools: KafkaTools): Promise<Cluster> {
    const folder = await emptyFolder(dataFolder("snapshots"));
    const site = await makeSite(folder, CONFIG);
    const config = joinPath(folder, "kafka.properties");
    await Deno.writeTextFile(config, await Deno.readTextFile(site.config) + KAFKA_CONFIG);
    return new Cluster(site, { ...site, config }, tools);
  }

  /** Runs something with one of the brokers on the cluster's folder, and stops it in order. */
  private async with(
    node: RunningNode,
    run: (node: RunningNode) => Promise<void>,
  ): Promise<void> {
    await using running = node;
    await run(running);
    await running.stop();
  }

  async withKafka(run: (node: RunningNode) => Promise<void>): Promise<void> {
    await this.with(await startKafka(this.kafkaSite), run);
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

  /** Makes topics, deletes every other of them, and gives the others a config. */
  async changeTopics(node: RunningNode, prefix: string): Promise<void> {
    const names = Array.from({ length: 4 }, (_, i) => `${prefix}-${i}`);
    for (const topic of names) {
      await this.tool(node, ["kafka-topics", "--create", "--partitions", "5", "--topic", topic]);
    }
    await eventually(`${prefix} topics are listed`, async (say) => {
      const listed = await this.tool(node, ["kafka-topics", "--list"]);
      say(listed);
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

  /** What both brokers tell of the topics. */
  async showTopics(node: RunningNode): Promise<string> {
    const topics = await this.tool(node, ["kafka-topics", "--describe"]);
    return topics.split("\n").sort().join("\n");
  }

  /** What Kafka tells of the rest. */
  async showAccess(node: RunningNode): Promise<string> {
    const outputs = [
      await this.tool(node, ["kafka-acls", "--list"]),
      await this.tool(node, ["kafka-configs", "--describe", "--entity-type", "users"]),
      await this.tool(node, ["kafka-configs", "--describe", "--entity-type", "clients"]),
    ];
    // Both lines and the credentials within one come in the order of a hash map.
    return outputs.join("").split(/\n|, | are /).sort().join("\n");
  }

  private async metadataFiles(suffix: string): Promise<string[]> {
    const files = await filesBelow(joinPath(this.site.data, "__cluster_metadata-0"));
    return files.filter((path) => path.endsWith(suffix));
  }

  /**
   * Changes topics until there is a new snapshot and, unless the old ones may stay, nothing is left
   * of what was there before.
   */
  async replaceAll(node: RunningNode, prefix: string, mayStay = false): Promise<void> {
    const before = await this.metadataFiles(".checkpoint");
    await this.changeTopics(node, prefix);
    let value = 0;
    await eventually("old snapshots and segments are deleted", async (say) => {
      const entity = ["--entity-type", "topics", "--entity-name", `${prefix}-1`];
      const config = ["--add-config", `retention.ms=${++value}`];
      await this.tool(node, ["kafka-configs", "--alter", ...entity, ...config]);
      const found = await this.metadataFiles(".checkpoint");
      const [first] = await this.metadataFiles(".log");
      say([...found, first].map((path) => path.split("/").at(-1)).join(" "));
      const isTaken = found.some((path) => !before.includes(path));
      const isReplaced = isTaken && !found.some((path) => before.includes(path)) &&
        !first.endsWith(`/${"0".repeat(20)}.log`);
      if (isReplaced || (isTaken && mayStay)) return true;
      // Then only Kafka's cleaner is waited for; it needs a second snapshot to delete the first.
      if (isTaken) await new Promise((resolve) => setTimeout(resolve, CLEANER_LOOK_MS));
    }, CLEANED_TIMEOUT_MS);
  }

  /** The types of the records in the newest snapshot, as Kafka's tool decodes them. */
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
    const command = [...await takhinCommand(), "dump-log", "--records", ...files];
    const shown = new TextDecoder().decode(await mustRun(command));
    requireTrue(shown.includes("control: SNAPSHOT_HEADER"), "no snapshot is shown");
    return `${files.length} files`;
  }
}

export async function snapshots(report: Report, tools: KafkaTools): Promise<void> {
  const cluster = await Cluster.make(tools);
  if (report.isSmall) report.notRun("Apache Kafka deletes what lies before its snapshots");
  let topics = "";
  let access = "";
  await report.checkInOrder({
    "Apache Kafka writes all kinds of metadata, and goes on from its own snapshots": () =>
      cluster.withKafka(async (node) => {
        for (const command of ACCESS_COMMANDS) await cluster.tool(node, command);
        await cluster.replaceAll(node, "kafka", report.isSmall);
        topics = await cluster.showTopics(node);
        access = await cluster.showAccess(node);
        requireTrue(access.includes("SCRAM-SHA-512") && access.includes("User:bob"), access);
      }),
    "Takhin begins from them, and puts its own in their place": () =>
      cluster.withTakhin(async (node) => {
        requireSame(await cluster.showTopics(node), topics, "topics");
        await cluster.replaceAll(node, "takhin");
        topics = await cluster.showTopics(node);
      }),
    "Kafka's tool reads its snapshots, and all that it only keeps is in them": async () => {
      const types = await cluster.snapshotTypes();
      for (const type of ACCESS_RECORDS) requireTrue(types.includes(type), `no ${type} in it`);
      return `${types.length} records`;
    },
    "takhin dump-log reads them": () => cluster.requireDumped(),
    "Takhin begins from its own": () =>
      cluster.withTakhin(async (node) => {
        requireSame(await cluster.showTopics(node), topics, "topics");
      }),
    "Apache Kafka begins from them, and knows everything as before": () =>
      cluster.withKafka(async (node) => {
        requireSame(await cluster.showTopics(node), topics, "topics");
        requireSame(await cluster.showAccess(node), access, "ACLs, credentials and quotas");
      }),
  });
}

/**
 * `topic_snapshots`: takes a snapshot of either running broker and restores it. Both brokers must
 * start on the restored directory with exactly the data from the time of the snapshot.
 */
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { mustRun } from "../../support/processes/run.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { takhinInvocation } from "../../support/processes/takhin.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";
import {
  kafka,
  requireWritten,
  type Starter,
  takhin,
  writeMore,
  writeRecords,
} from "./exchange.ts";

const PREFIX = "saved";
const GROUP = "saved";

export async function topicSnapshots(report: Report, tools: KafkaTools): Promise<void> {
  const directions = [{ owner: takhin, other: kafka }, { owner: kafka, other: takhin }];
  for (
    const { owner, other } of report.sample(
      directions,
      1,
      ({ owner }) => `snapshots of ${owner.name}`,
    )
  ) {
    await restoreOn(owner, other, report, tools);
  }
}

/** Returns the tools' description of topics, configs, offsets and groups. */
async function describeWithTools(node: RunningNode, tools: KafkaTools): Promise<string> {
  const address = ["--bootstrap-server", node.bootstrap];
  const outputs = [
    await tools.mustRun("kafka-topics", [...address, "--describe"]),
    await tools.mustRun("kafka-get-offsets", [...address, "--time", "earliest"]),
    await tools.mustRun("kafka-get-offsets", [...address, "--time", "latest"]),
    await tools.mustRun("kafka-consumer-groups", [...address, "--describe", "--all-groups"]),
  ];
  return outputs.join("");
}

async function commit(node: RunningNode, tools: KafkaTools): Promise<void> {
  const address = ["--bootstrap-server", node.bootstrap];
  const topics = ["--topic", `${PREFIX}-none`, "--topic", `${PREFIX}-zstd:1`];
  await tools.mustRun("kafka-consumer-groups", [
    ...[...address, "--group", GROUP, ...topics],
    ...["--reset-offsets", "--to-offset", "100", "--execute"],
  ]);
}

async function restoreOn(
  owner: Starter,
  other: Starter,
  report: Report,
  tools: KafkaTools,
): Promise<void> {
  const directory = await emptyDirectory(
    dataDirectory(`topic_snapshots/${owner.name.toLowerCase().replace(" ", "-")}`),
  );
  const site = await createSite(directory);
  const snapshot = `${directory}/snapshot`;
  const command = async (...args: string[]) =>
    void await mustRun(...takhinInvocation(["snapshot", ...args]));
  let description = "";
  const taken = await report.check(
    `a snapshot is taken while ${owner.name} is running`,
    async () => {
      await using node = await owner.start(site);
      await writeRecords(node, tools, PREFIX);
      await commit(node, tools);
      description = await describeWithTools(node, tools);
      const from = ["--bootstrap-server", node.bootstrap, "--config", site.config];
      await command("create", "--all-topics", "--to", snapshot, ...from);
      await writeMore(node, PREFIX);
      await node.stop();
      await command("verify", snapshot);
    },
  );
  if (!taken) return;
  await Deno.remove(site.data, { recursive: true });
  await command("restore", snapshot, "--to", site.data, "--config", site.config);
  for (const { name, start } of [other, owner]) {
    await report.check(
      `${name} starts on the snapshot of ${owner.name}`,
      () => requireSnapshotState(start, site, description, tools),
    );
  }
}

async function requireSnapshotState(
  start: Starter["start"],
  site: NodeSite,
  description: string,
  tools: KafkaTools,
): Promise<void> {
  await using node = await start(site);
  requireSame(await describeWithTools(node, tools), description, "tool output");
  await requireWritten(node, PREFIX);
  await node.stop();
}

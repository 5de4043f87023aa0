/**
 * `stray_logs`: directories in `log.dirs` that belong to none of the node's partitions, or that
 * duplicate a partition's directory. Apache Kafka and Takhin start on copies and must handle them
 * the same way.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import { removeInventory } from "../../../storage/integrity/inventory.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { addTopics, produceRecords } from "../../support/topics.ts";
import { describeState } from "../directories/describe_state.ts";
import { type Copy, openModifiedCopy, siteOf } from "../directories/modified_copy.ts";
import { copyDirectory, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** Takhin would restore the topic ID from the inventory. */
function withoutInventory(directory: string): string {
  removeInventory(systemFiles, directory);
  return directory;
}

/** How long `-delete` directories remain after startup. */
const DELETE_DELAY_MS = 500;

const CONFIG = {
  "log.segment.delete.delay.ms": String(DELETE_DELAY_MS),
  "log.initial.task.delay.ms": "0",
};

const TOPICS = ["intact", "no-topic-id", "wrong-topic-id"];
const ID = "0123456789abcdef0123456789abcdef";
const UNKNOWN_TOPIC_METADATA = "version: 0\ntopic_id: 5L6g3nShT-eMCtK--X86sw";

const copyPartition = async (copy: Copy, to: string, logDirIndex = 0) => {
  const target = joinPath(copy.logDirs[logDirIndex], to);
  await copyDirectory(copy.find("intact-0"), target);
  return target;
};

/** Returns the index of the log directory that does not contain `intact-0`. */
const otherDirectory = (copy: Copy) =>
  copy.find("intact-0").startsWith(`${copy.logDirs[0]}/`) ? 1 : 0;

/** The changes to apply before startup, by description. */
const CHANGES: Readonly<Record<string, (copy: Copy) => Promise<unknown>>> = {
  "an unknown topic": async (copy) => {
    const directory = await copyPartition(copy, "unknown-0");
    await Deno.writeTextFile(joinPath(directory, "partition.metadata"), UNKNOWN_TOPIC_METADATA);
  },
  "an unknown partition": (copy) => copyPartition(copy, "intact-7"),
  "no partition.metadata": (copy) =>
    Deno.remove(joinPath(withoutInventory(copy.find("no-topic-id-0")), "partition.metadata")),
  "a mismatched topic ID": (copy) =>
    Deno.writeTextFile(
      joinPath(withoutInventory(copy.find("wrong-topic-id-0")), "partition.metadata"),
      UNKNOWN_TOPIC_METADATA,
    ),
  "a duplicate name with another topic ID": async (copy) => {
    const directory = await copyPartition(copy, "intact-0", otherDirectory(copy));
    await Deno.writeTextFile(
      joinPath(withoutInventory(directory), "partition.metadata"),
      UNKNOWN_TOPIC_METADATA,
    );
  },
  "a directory pending deletion": (copy) => copyPartition(copy, `deleted-0.${ID}-delete`),
  "an existing stray directory": (copy) => copyPartition(copy, `old-0.${ID}-stray`),
};

export async function strayLogs(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("stray_logs"));
  const intact = joinPath(directory, "intact");
  const created = await report.check(
    "log directories with test topics are created",
    () => createTestData(intact),
  );
  if (!created) return;
  await report.check(`both brokers agree on ${Object.keys(CHANGES).join(", ")}`, async () => {
    const change = async (copy: Copy) => {
      for (const change of Object.values(CHANGES)) await change(copy);
    };
    const from = { config: CONFIG, from: intact, change, inspect };
    const theirs = await openModifiedCopy({
      start: startKafka,
      to: joinPath(directory, "kafka"),
      ...from,
    });
    const ours = await openModifiedCopy({
      start: startTakhin,
      to: joinPath(directory, "takhin"),
      ...from,
    });
    requireSame(ours, theirs, "directories and topics");
    const strayDirectories = theirs.match(/-stray /g) ?? [];
    requireTrue(strayDirectories.length === 6 && !theirs.includes("-delete"), theirs);
    return `${strayDirectories.length} stray directories`;
  });
  await report.check("Kafka fails to start if a partition is in two log directories", async () => {
    const change = (copy: Copy) => copyPartition(copy, "intact-0", otherDirectory(copy));
    const from = {
      config: CONFIG,
      from: intact,
      to: joinPath(directory, "twice"),
      change,
      inspect,
    };
    const failure = await openModifiedCopy({ start: startKafka, ...from }).then(
      () => null,
      messageOf,
    );
    requireTrue(
      failure?.includes("exited without printing") === true,
      `expected Kafka to exit, got: ${failure}`,
    );
    const ours = await openModifiedCopy({ start: startTakhin, ...from });
    requireTrue(ours.match(/-stray /g)?.length === 1, ours);
    return "Takhin renames one copy as a stray log";
  });
}

async function createTestData(directory: string): Promise<void> {
  await using node = await startTakhin(await siteOf(directory, CONFIG));
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "strays" });
  await addTopics(client, TOPICS.map((name) => ({ name, partitions: 2 })));
  for (const topic of TOPICS) {
    const value = new TextEncoder().encode(topic);
    // Unlike Kafka, Takhin reports the records of a log without a topic ID as lost.
    const partitions = topic === "no-topic-id" ? [1] : [0, 1];
    await produceRecords(
      client,
      topic,
      partitions.map((partition) => ({ value, timestamp: 1, partition })),
    );
  }
  client.close();
  await node.stop();
}

/** Waits for pending deletions, then describes the directories and the client-visible state. */
async function inspect(client: ClusterClient, { logDirs }: Copy): Promise<string> {
  await eventually("the -delete directories are removed", () => {
    const isDeleted = !listing(logDirs).some((line) => line.includes("-delete"));
    return Promise.resolve(isDeleted ? true : undefined);
  });
  // A recreated partition may be placed in either log directory.
  const state = (await describeState(client)).replace(/ is stored in .*/g, "");
  return [...listing(logDirs), state].join("\n");
}

/** Lists the partition directories with their segment sizes, masking random IDs. */
function listing(logDirs: readonly string[]): string[] {
  const names = logDirs.flatMap((logDir) =>
    systemFiles.list(logDir).filter(({ isDirectory }) => isDirectory).map(({ name }) => {
      const path = joinPath(logDir, name);
      const sizes = systemFiles.list(path).filter((file) => file.name.endsWith(".log"))
        .map((file) => `${file.name} ${systemFiles.status(joinPath(path, file.name))?.size}`);
      return `${name.replace(/\.[0-9a-f]{32}-/, ".ID-")} has ${sizes}`;
    })
  );
  return names.filter((line) => !line.startsWith("__cluster_metadata-0")).sort();
}

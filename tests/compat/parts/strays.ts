/**
 * `strays`: folders that lie in `log.dirs` and belong to no partition of the node, or to one that has
 * another folder as well. Apache Kafka and Takhin start on copies of the same folders, and must do the same
 * with them.
 */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { showFolder } from "../directories/show.ts";
import { eventually } from "../eventually.ts";
import { type Copy, openChanged, siteOf } from "../directories/changed_copy.ts";
import { startKafka, startTakhin } from "../nodes.ts";
import { copyFolder, dataFolder, emptyFolder } from "../paths.ts";
import { messageOf } from "../processes.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** How long folders `-delete` stay after the start, in milliseconds. */
const DELETE_DELAY_MS = 500;

const CONFIG = {
  "log.segment.delete.delay.ms": String(DELETE_DELAY_MS),
  "log.initial.task.delay.ms": "0",
};

const TOPICS = ["whole", "nameless", "foreign"];
const ID = "0123456789abcdef0123456789abcdef";
const FOREIGN = "version: 0\ntopic_id: 5L6g3nShT-eMCtK--X86sw";

const copyPartition = async (on: Copy, to: string, directory = 0) => {
  const target = joinPath(on.logDirs[directory], to);
  await copyFolder(on.find("whole-0"), target);
  return target;
};

/** The directory that `whole-0` does not lie in. */
const otherDirectory = (on: Copy) => on.find("whole-0").startsWith(`${on.logDirs[0]}/`) ? 1 : 0;

/** By name, what is done to the folders before the start. */
const MANY: Readonly<Record<string, (on: Copy) => Promise<unknown>>> = {
  "a topic that there is not": async (on) => {
    const folder = await copyPartition(on, "nobody-0");
    await Deno.writeTextFile(joinPath(folder, "partition.metadata"), FOREIGN);
  },
  "a partition that there is not": (on) => copyPartition(on, "whole-7"),
  "no partition.metadata": (on) =>
    Deno.remove(joinPath(on.find("nameless-0"), "partition.metadata")),
  "another topic's id": (on) =>
    Deno.writeTextFile(joinPath(on.find("foreign-0"), "partition.metadata"), FOREIGN),
  "one more of the same name, of another topic": async (on) => {
    const folder = await copyPartition(on, "whole-0", otherDirectory(on));
    await Deno.writeTextFile(joinPath(folder, "partition.metadata"), FOREIGN);
  },
  "on the way to deletion": (on) => copyPartition(on, `gone-0.${ID}-delete`),
  "put aside before": (on) => copyPartition(on, `old-0.${ID}-stray`),
};

export async function strays(report: Report): Promise<void> {
  const folder = await emptyFolder(dataFolder("strays"));
  const whole = joinPath(folder, "whole");
  const made = await report.check("a folder with some topics", () => makeFolder(whole));
  if (!made) return;
  await report.check(`both do the same with ${Object.keys(MANY).join(", with ")}`, async () => {
    const change = async (on: Copy) => {
      for (const change of Object.values(MANY)) await change(on);
    };
    const from = { config: CONFIG, from: whole, change, look };
    const theirs = await openChanged({ start: startKafka, to: joinPath(folder, "kafka"), ...from });
    const ours = await openChanged({ start: startTakhin, to: joinPath(folder, "takhin"), ...from });
    requireSame(ours, theirs, "folders and topics");
    const kept = theirs.match(/-stray /g) ?? [];
    requireTrue(kept.length === 6 && !theirs.includes("-delete"), theirs);
    return `${kept.length} put aside`;
  });
  await report.check("of a partition in two directories Kafka refuses both", async () => {
    const change = (on: Copy) => copyPartition(on, "whole-0", otherDirectory(on));
    const from = { config: CONFIG, from: whole, to: joinPath(folder, "twice"), change, look };
    const failure = await openChanged({ start: startKafka, ...from }).then(() => null, messageOf);
    requireTrue(failure?.includes("ended with") === true, `it starts: ${failure}`);
    const ours = await openChanged({ start: startTakhin, ...from });
    requireTrue(ours.match(/-stray /g)?.length === 1, ours);
    return "Takhin keeps one aside";
  });
}

async function makeFolder(folder: string): Promise<void> {
  await using node = await startTakhin(await siteOf(folder, CONFIG));
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "strays" });
  const { topics } = await client.ask(CreateTopics, {
    topics: TOPICS.map((name) => ({ name, numPartitions: 2, replicationFactor: 1 })),
    timeoutMs: 30_000,
  });
  for (const { errorCode, errorMessage } of topics) requireNoError(errorCode, errorMessage);
  for (const topic of TOPICS) {
    const producer = new Producer(client, { topic });
    await producer.start();
    const value = new TextEncoder().encode(topic);
    for (const partition of [0, 1]) await producer.send({ value, timestamp: 1 }, partition);
    await producer.flush();
  }
  client.close();
  await node.stop();
}

/** What the folders hold once nothing is on its way to deletion, and what clients see. */
async function look(client: ClusterClient, { logDirs }: Copy): Promise<string> {
  await eventually("folders on their way to deletion are gone", () => {
    const isGone = !listing(logDirs).some((line) => line.includes("-delete"));
    return Promise.resolve(isGone ? true : undefined);
  });
  // A partition that begins anew may do so in either directory.
  const shown = (await showFolder(client)).replace(/ lies in .*/g, "");
  return [...listing(logDirs), shown].join("\n");
}

/** The folders in all directories with what their logs hold, random ids left out. */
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

/**
 * `folders`: one node's folders, in two `log.dirs`, go to and fro between Takhin and Apache Kafka, after
 * an orderly stop and after `kill -9` of either. Whoever opens them shows what the other had shown, and
 * goes on; in between they hold what Kafka has in them and nothing else.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { LOG_SUFFIX, offsetFileName } from "../../../storage/segment/file_names.ts";
import { eventually } from "../eventually.ts";
import { showKafkaOnly, writeKafkaOnly } from "../directories/kafka_only.ts";
import { KINDS_CONFIG, writeKinds } from "../directories/kinds.ts";
import { requireDirectories, requireKafkasFiles } from "../directories/rules.ts";
import { showFolder } from "../directories/show.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { makeSite, type NodeSite, type RunningNode, startKafka, startTakhin } from "../nodes.ts";
import { copyFolder, dataFolder, emptyFolder } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

type Start = (site: NodeSite) => Promise<RunningNode>;

interface Round {
  readonly by: "Takhin" | "Kafka";
  readonly start: Start;
  readonly end: "stop" | "kill";
  /** The folder is copied under this name, for `dump`. */
  readonly keptAs?: string;
}

const takhin = (end: Round["end"], keptAs?: string): Round => ({
  by: "Takhin",
  start: startTakhin,
  end,
  keptAs,
});
const kafka = (end: Round["end"], ...formatOptions: string[]): Round => ({
  by: "Kafka",
  start: (site) => startKafka(site, formatOptions),
  end,
});

/** Folders by what they are called, with who opens them one after the other. */
const FOLDERS: Readonly<Record<string, readonly Round[]>> = {
  "begun-by-takhin": [
    takhin("stop", "stopped"),
    kafka("kill"),
    takhin("stop", "after-kafka"),
    kafka("stop"),
    takhin("kill"),
    takhin("stop", "killed"),
  ],
  "begun-by-kafka": [
    kafka("kill"),
    takhin("stop"),
    kafka("stop"),
    takhin("kill"),
    kafka("stop"),
  ],
  "begun-by-kafka-3.9": [
    kafka("stop", "--release-version", "3.9"),
    takhin("kill"),
    kafka("kill"),
    takhin("stop", "old-features"),
    kafka("stop"),
  ],
};

/** How many rounds one folder has in the small size: each broker opens what the other has left. */
const ROUNDS_SMALL = 3;

export async function folders(report: Report, tools: KafkaTools): Promise<void> {
  const folder = await emptyFolder(dataFolder("folders"));
  const features = await Promise.all(
    report.some(Object.keys(FOLDERS), 1).map(async (name) => {
      const rounds = report.isSmall ? FOLDERS[name].slice(0, ROUNDS_SMALL) : FOLDERS[name];
      if (report.isSmall) report.notRun(`${name}, from round ${ROUNDS_SMALL + 1} on`);
      const shown = await new HandOver(name, folder, report, tools).run(rounds);
      return /^features .*$/m.exec(shown)?.[0] ?? "none";
    }),
  );
  if (report.isSmall) return;
  await report.check("both begin a cluster with the same feature levels", () => {
    const [ours, theirs, old] = features;
    requireSame(ours, theirs, "features");
    requireTrue(old !== theirs, "an older release has the same");
    return ours;
  });
}

/** A node's folders on their way from one to the other. */
class HandOver {
  /** What was shown before the last end, by whom, and what only Kafka shows. */
  private shown = "";
  private kafkaOnly = "";
  private before = "";

  constructor(
    private readonly name: string,
    private readonly folder: string,
    private readonly report: Report,
    private readonly tools: KafkaTools,
  ) {}

  private get logDirs(): string[] {
    return ["logs", "logs-2"].map((each) => joinPath(joinPath(this.folder, this.name), each));
  }

  /** Runs all rounds, or up to the first that fails. Returns what was shown last. */
  async run(rounds: readonly Round[]): Promise<string> {
    const { folder, name, logDirs } = this;
    const settings = { ...KINDS_CONFIG, "log.dirs": logDirs.join(",") };
    const site = await makeSite(joinPath(folder, name), settings);
    for (const [i, round] of rounds.entries()) {
      const label = `${name}, round ${i + 1}`;
      const goesOn = await this.report.check(
        `${label}: ${round.by} ${
          i === 0 ? "begins" : `shows what ${this.before} did, and goes on`
        }`,
        () => this.open(site, round, i),
      );
      if (!goesOn) break;
      this.before = `${round.by} before its ${round.end}`;
      await this.checkFiles(label, round.end);
      if (round.keptAs !== undefined) await this.keep(round.keptAs);
    }
    return this.shown;
  }

  private async open(site: NodeSite, { by, start, end }: Round, round: number): Promise<string> {
    const { tools } = this;
    await using node = await start(site);
    const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "folders" });
    if (round > 0) requireSame(await showFolder(client), this.shown, "what is shown");
    if (by === "Kafka" && this.kafkaOnly !== "") {
      requireSame(
        await showKafkaOnly(node, client, tools),
        this.kafkaOnly,
        "what only Kafka shows",
      );
    }
    await writeKinds(node, client, tools, round);
    if (by === "Kafka") await writeKafkaOnly(node, client, tools);
    this.shown = await showFolder(client);
    if (by === "Kafka") this.kafkaOnly = await showKafkaOnly(node, client, tools);
    if (end === "kill") await untilStartsAreKept(client, this.logDirs);
    client.close();
    if (end === "stop") await node.stop();
    else await node.kill();
    return `${this.shown.split("\n").length} lines`;
  }

  private async checkFiles(label: string, end: Round["end"]): Promise<void> {
    const { report, logDirs } = this;
    await report.check(
      `${label}: only Kafka's files are there`,
      () => requireKafkasFiles(logDirs, end),
    );
    await report.check(
      `${label}: the metadata says where each partition lies`,
      () => requireDirectories(logDirs),
    );
  }

  private async keep(name: string): Promise<void> {
    for (const logDir of this.logDirs) {
      const last = logDir.slice(logDir.lastIndexOf("/") + 1);
      await copyFolder(logDir, joinPath(joinPath(this.folder, name), last));
    }
  }
}

/** A kill may lose where logs begin (KIP-107), until the next checkpoint says so. */
async function untilStartsAreKept(
  client: ClusterClient,
  logDirs: readonly string[],
): Promise<void> {
  for (const topic of ["deleted-records", "wholly-deleted"]) {
    const start = await listOffset(client, topic, 0, EARLIEST);
    await eventually(`the start of ${topic} is kept`, async () => {
      for (const logDir of logDirs) {
        const path = joinPath(logDir, "log-start-offset-checkpoint");
        const lines = (await Deno.readTextFile(path)).split("\n");
        const segment = joinPath(`${logDir}/${topic}-0`, offsetFileName(start, LOG_SUFFIX));
        if (lines.includes(`${topic} 0 ${start}`) || systemFiles.exists(segment)) return true;
      }
      return undefined;
    });
  }
}

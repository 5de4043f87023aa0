/**
 * `directories`: Takhin and Apache Kafka alternate on one node's two log directories, after a
 * graceful shutdown or `kill -9` of either. Each broker must show the same state as the previous
 * one, and then writes more. Between rounds, the directories must contain only files that Kafka
 * would create. Takhin scrubs everything that Kafka has left, and must find no damage.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { LOG_SUFFIX, offsetFileName } from "../../../storage/segment/file_names.ts";
import { PREVIOUS_KAFKA_VERSION } from "../../support/processes/kafka.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import {
  type RunningNode,
  startKafka,
  startKafkaRelease,
  startTakhin,
} from "../../support/processes/running_node.ts";
import { describeKafkaOnly, writeKafkaOnly } from "../directories/kafka_only.ts";
import { KINDS_CONFIG, writeKinds } from "../directories/kinds.ts";
import { requireDirectories, requireOnlyKafkaFiles } from "../directories/rules.ts";
import { requireCleanScrub, waitForCleanup } from "../directories/scrub.ts";
import { describeState } from "../directories/describe_state.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { copyDirectory, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

type Start = (site: NodeSite) => Promise<RunningNode>;

interface Round {
  readonly by: "Takhin" | "Kafka";
  readonly start: Start;
  readonly end: "stop" | "kill";
  /** The name under which the directories are copied for `dump_log`. */
  readonly saveAs?: string;
}

const takhin = (end: Round["end"], saveAs?: string): Round => ({
  by: "Takhin",
  start: startTakhin,
  end,
  saveAs,
});
const kafka = (end: Round["end"], ...formatOptions: string[]): Round => ({
  by: "Kafka",
  start: (site) => startKafka(site, formatOptions),
  end,
});

const previousKafka = (end: Round["end"]): Round => ({
  by: "Kafka",
  start: (site) => startKafkaRelease(PREVIOUS_KAFKA_VERSION, site),
  end,
});

/** The sequence in which Takhin creates the cluster with the previous release's feature levels. */
const PREVIOUS_LEVELS = "created-by-takhin-for-4.3";

/** The sequence with `kraft.version` 1, as in Kafka's quickstart. The others have static voters. */
const DYNAMIC_QUORUM = "dynamic-quorum";

/** The rounds of each sequence, by name. */
const SEQUENCES: Readonly<Record<string, readonly Round[]>> = {
  "created-by-takhin": [
    takhin("stop", "stopped"),
    kafka("kill"),
    takhin("stop", "after-kafka"),
    kafka("stop"),
    takhin("kill"),
    takhin("stop", "killed"),
  ],
  "created-by-kafka": [
    kafka("kill"),
    takhin("stop"),
    kafka("stop"),
    takhin("kill"),
    kafka("stop"),
  ],
  "created-by-kafka-3.9": [
    kafka("stop", "--release-version", "3.9"),
    takhin("kill"),
    kafka("kill"),
    takhin("stop", "old-features"),
    kafka("stop"),
  ],
  [DYNAMIC_QUORUM]: [kafka("stop", "--standalone"), takhin("stop"), kafka("stop")],
  "created-by-kafka-4.3": [previousKafka("kill"), takhin("stop"), previousKafka("stop")],
  [PREVIOUS_LEVELS]: [takhin("stop"), previousKafka("stop"), takhin("stop")],
};

/**
 * The rounds per sequence at small size: enough for each broker to open the other's directories.
 */
const ROUNDS_SMALL = 3;

export async function directories(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("directories"));
  const features = await Promise.all(
    report.sample(Object.keys(SEQUENCES), 1).map(async (name) => {
      const rounds = report.isSmall ? SEQUENCES[name].slice(0, ROUNDS_SMALL) : SEQUENCES[name];
      if (report.isSmall) report.notRun(`rounds ${ROUNDS_SMALL + 1} and later`);
      const state = await new Handover(name, directory, report, tools).run(rounds);
      return /^features .*$/m.exec(state)?.[0] ?? "none";
    }),
  );
  if (report.isSmall) return report.notRun("the comparison of feature levels");
  await report.check("both brokers format a cluster with the same feature levels", () => {
    const [ours, theirs, old] = features;
    requireSame(ours, theirs, "features");
    requireTrue(old !== theirs, "the older release has the same feature levels");
    return ours;
  });
}

/** Passes a node's log directories back and forth between the brokers. */
class Handover {
  /**
   * The state before the last shutdown, the state that only Kafka reports, and a label for the last
   * round.
   */
  private state = "";
  private kafkaOnly = "";
  private before = "";
  private readonly httpAddress = `${HOST}:${freePort()}`;

  constructor(
    private readonly name: string,
    private readonly directory: string,
    private readonly report: Report,
    private readonly tools: KafkaTools,
  ) {}

  private get logDirs(): string[] {
    return ["logs", "logs-2"].map((each) => joinPath(joinPath(this.directory, this.name), each));
  }

  /** Runs the rounds until one fails. Returns the last described state. */
  async run(rounds: readonly Round[]): Promise<string> {
    const { directory, name, logDirs } = this;
    const controllerPort = freePort();
    const dynamicQuorum = {
      "controller.quorum.voters": "",
      "controller.quorum.bootstrap.servers": `${HOST}:${controllerPort}`,
    };
    const settings = {
      ...KINDS_CONFIG,
      ...(name === DYNAMIC_QUORUM && dynamicQuorum),
      ...(name === PREVIOUS_LEVELS && { "takhin.initial.release.version": "4.3" }),
      "log.dirs": logDirs.join(","),
      "takhin.http.address": this.httpAddress,
      "takhin.log.scrub.interval.ms": "1000",
    };
    const site = await createSite(joinPath(directory, name), settings, 1, { controllerPort });
    for (const [i, round] of rounds.entries()) {
      const label = `${name}, round ${i + 1}`;
      const passed = await this.report.check(
        `${label}: ${round.by} ` +
          `${i === 0 ? "creates the state" : `has the state of ${this.before} and adds to it`}`,
        () => this.open(site, round, i),
      );
      if (!passed) break;
      this.before = `${round.by} before its ${round.end}`;
      await this.checkFiles(label, round.end);
      if (round.saveAs !== undefined) await this.saveCopy(round.saveAs);
    }
    return this.state;
  }

  private async open(site: NodeSite, { by, start, end }: Round, round: number): Promise<string> {
    const { tools } = this;
    await using node = await start(site);
    const startMs = Date.now();
    const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "directories" });
    if (round > 0) requireSame(await describeState(client), this.state, "client-visible state");
    if (by === "Kafka" && this.kafkaOnly !== "") {
      requireSame(
        await describeKafkaOnly(node, client, tools),
        this.kafkaOnly,
        "Kafka-only state",
      );
    }
    if (by === "Takhin" && round > 0) await requireCleanScrub(this.httpAddress, startMs);
    await writeKinds(node, client, tools, round);
    await waitForCleanup(client, round);
    if (by === "Kafka") await writeKafkaOnly(node, client, tools);
    this.state = await describeState(client);
    if (by === "Kafka") this.kafkaOnly = await describeKafkaOnly(node, client, tools);
    if (end === "kill") await waitForLogStartCheckpoint(client, this.logDirs);
    client.close();
    if (end === "stop") await node.stop();
    else await node.kill();
    return `${this.state.split("\n").length} lines`;
  }

  private async checkFiles(label: string, end: Round["end"]): Promise<void> {
    const { report, logDirs } = this;
    await report.check(
      `${label}: the directories contain only Kafka's files`,
      () => requireOnlyKafkaFiles(logDirs, end),
    );
    await report.check(
      `${label}: the metadata has each partition's log directory`,
      () => requireDirectories(logDirs),
    );
  }

  private async saveCopy(name: string): Promise<void> {
    for (const logDir of this.logDirs) {
      const last = logDir.slice(logDir.lastIndexOf("/") + 1);
      await copyDirectory(logDir, joinPath(joinPath(this.directory, name), last));
    }
  }
}

/**
 * Waits for the log start offsets to be checkpointed, because a kill may lose them until then
 * (KIP-107).
 */
async function waitForLogStartCheckpoint(
  client: ClusterClient,
  logDirs: readonly string[],
): Promise<void> {
  for (const topic of ["deleted-records", "wholly-deleted"]) {
    const start = await listOffset(client, topic, 0, EARLIEST);
    await eventually(`the log start offset of ${topic} is persisted`, async () => {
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

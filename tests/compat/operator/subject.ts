/** One broker with its data directory, a backup of it, and the models of its topics. */
import { dirname } from "node:path";
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { until, WaitTimeoutError, waitUntil } from "../../../lib/testing/wait.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { addTopics } from "../../support/topics.ts";
import type { Start } from "../directories/modified_copy.ts";
import { emptyDirectory } from "../paths.ts";
import { requireTrue } from "../report.ts";
import { type Cases, CHECKPOINTS, CLEANED } from "./cases.ts";
import { copyOver, matching, segmentsOf } from "./files.ts";
import { emptyModel, HOUR_MS, type Model, SEGMENT_BYTES, TopicWriter } from "./model.ts";
import { type Observation, Observer } from "./observe.ts";
import { isOffline, lostPartition, type Reports, reportsOf } from "./rule.ts";

const LOG_DIRS = Object.keys(CHECKPOINTS).length;

const CONFIG = {
  // It is finite, so that a broker that trusts modification times deletes records.
  "log.retention.ms": String(30 * 24 * HOUR_MS),
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "300",
  "log.cleaner.backoff.ms": "300",
  "log.cleaner.dedupe.buffer.size": "2000000",
  "log.index.interval.bytes": "100",
  "log.index.size.max.bytes": "4096",
  "offsets.topic.num.partitions": String(LOG_DIRS),
  "transaction.state.log.num.partitions": "1",
  "auto.create.topics.enable": "false",
};

/** How long a partition may be unavailable, and how long the report of a loss may take. */
const PATIENCE_MS = 20_000;

/** A named state of the data directory. */
export type Backup = "backup" | "later";

export interface Results {
  readonly observations: ReadonlyMap<string, Observation>;
  readonly reports: Reports;
}

export class Subject {
  private models = new Map<string, Model>();
  private readonly saved = new Map<Backup, Map<string, Model>>();
  private runs = 0;

  private constructor(
    private readonly start: Start,
    private readonly directory: string,
    readonly site: NodeSite,
    /** Null for Kafka. */
    private readonly httpAddress: string | null,
  ) {}

  static async create(start: Start, directory: string, hasHealth: boolean): Promise<Subject> {
    const address = hasHealth ? `${HOST}:${freePort()}` : null;
    const config = address === null ? CONFIG : { ...CONFIG, "takhin.http.address": address };
    return new Subject(start, directory, await createSite(directory, config, LOG_DIRS), address);
  }

  /** Creates and fills the topics, and takes the backup. */
  async fill(cases: Cases): Promise<void> {
    await this.run(async (client, run) => {
      // A new partition goes to the emptiest log directory, so the first topics get one each.
      const names = Object.keys(cases);
      const groups = Map.groupBy(names, (name) => name in CHECKPOINTS);
      for (const group of [groups.get(true) ?? [], groups.get(false) ?? []]) {
        const topics = group.map((name) => ({
          name,
          configs: { "internal.segment.bytes": String(SEGMENT_BYTES), ...cases[name].kind.configs },
        }));
        if (topics.length > 0) await addTopics(client, topics);
        await until(() => group.every((name) => this.find(name) !== undefined), "the logs exist");
      }
      await Promise.all(names.map(async (name) => {
        this.models.set(name, emptyModel());
        const writer = new TopicWriter(client, name, this.models.get(name)!, run);
        await cases[name].kind.fill(writer);
        await writer.commit();
        if (cases[name].kind === CLEANED) await until(() => this.isCleaned(name), "compaction");
      }));
    });
    const separate = Object.keys(CHECKPOINTS).filter((name) => name in cases);
    const logDirs = new Set(separate.map((name) => dirname(this.find(name)!)));
    requireTrue(logDirs.size === separate.length, "two checkpoint cases share a log directory");
    await this.save("backup");
  }

  /** Continues from the backup with each case's later changes, and saves the result. */
  async continueAfterBackup(cases: Cases): Promise<void> {
    await this.restore("backup");
    await this.run((client, run) =>
      Promise.all(
        Object.entries(cases).map(async ([name, { later }]) => {
          const writer = new TopicWriter(client, name, this.models.get(name)!, run);
          const { endOffset } = writer.model;
          await later?.(writer);
          if (writer.model.endOffset > endOffset) await writer.commit();
        }),
      )
    );
    await this.save("later");
  }

  /** Replaces the data directory. */
  async restore(name: Backup, option: "-a" | "-r" = "-a"): Promise<void> {
    await copyOver(option, joinPath(this.directory, name), await emptyDirectory(this.site.data));
    this.models = structuredClone(this.saved.get(name)!);
  }

  /** Copies the backup over the later state. */
  async copyBackupOver(option: "-a" | "-r", cases: Cases): Promise<void> {
    await this.restore("later");
    await copyOver(option, joinPath(this.directory, "backup"), this.site.data);
    for (const [name, model] of structuredClone(this.saved.get("backup")!)) {
      const records = cases[name]?.keepsLater ? this.models.get(name)! : model;
      this.models.set(name, { ...records, committedOffset: model.committedOffset });
    }
  }

  /** Applies the cases' actions, starts the broker, and uses their topics. */
  async observe(cases: Cases): Promise<Results> {
    for (const [name, { act }] of Object.entries(cases)) {
      const directory = this.find(name)!;
      const otherLogDir = this.site.logDirs.find((each) => each !== dirname(directory))!;
      await act?.({ directory, otherLogDir, aside: joinPath(this.directory, `aside/${name}`) });
    }
    const logStart = this.readLog().length;
    return await this.run(async (client, run) => {
      const observers = Object.entries(cases).map(([name, { kind }]): [string, Observer] => [
        name,
        new Observer(client, name, this.models.get(name)!, kind.isTransactional ?? false),
      ]);
      await Promise.all(observers.map(([, observer]) => observer.use(run)));
      const observations = new Map(observers.map(([name, { result }]) => [name, result]));
      // Retention deletes the damage, and with it the problem.
      const reports = await this.awaitReports(observations, logStart);
      await Promise.all(
        observers.filter(([name, { result }]) => !cases[name].isRetained && !isOffline(result))
          .map(([name, observer]) => observer.expire(this.find(name)!)),
      );
      return { observations, reports };
    });
  }

  /** Lists the segments of each topic. */
  layoutOf(cases: Cases): string {
    return Object.keys(cases).filter((name) => cases[name].kind !== CLEANED)
      .map((name) => `${name}: ${segmentsOf(this.find(name)!).map(Number)}`).join("\n");
  }

  private async run<T>(use: (client: ClusterClient, run: string) => Promise<T>): Promise<T> {
    await using node = await this.start(this.site);
    using client = new ClusterClient({
      bootstrapServers: node.bootstrap,
      clientId: "operator",
      retryTimeoutMs: PATIENCE_MS,
    });
    const result = await use(client, `run ${++this.runs}`);
    await node.stop();
    return result;
  }

  private async save(name: Backup): Promise<void> {
    await copyOver("-a", this.site.data, await emptyDirectory(joinPath(this.directory, name)));
    this.saved.set(name, structuredClone(this.models));
  }

  private find(topic: string): string | undefined {
    return this.site.logDirs.map((logDir) => joinPath(logDir, `${topic}-0`))
      .find((path) => systemFiles.exists(path));
  }

  private isCleaned(topic: string): boolean {
    return matching(dirname(this.find(topic)!), /^cleaner-offset-checkpoint$/)
      .some((path) => Deno.readTextFileSync(path).includes(`${topic} 0 `));
  }

  private readLog(): string {
    return Deno.readTextFileSync(`${this.site.config}.log`);
  }

  /** Returns the reports once they cover every loss, or the last ones after a timeout. */
  private async awaitReports(
    observations: ReadonlyMap<string, Observation>,
    logStart: number,
  ): Promise<Reports> {
    let reports: Reports = { errorLines: [], problems: [] };
    if (this.httpAddress === null) return reports;
    const isComplete = async () => {
      const { problems } = await (await fetch(`http://${this.httpAddress}/health`)).json();
      const lines = this.readLog().slice(logStart).split("\n");
      reports = { problems, errorLines: lines.filter((line) => line.includes('"level":"error"')) };
      return observations.entries().every(([topic, found]) => {
        const lost = lostPartition(topic, found);
        return lost === null ||
          Object.values(reportsOf(lost, reports, isOffline(found))).every(Boolean);
      });
    };
    await waitUntil(isComplete, "the reports", { intervalMs: 200, timeoutMs: PATIENCE_MS })
      .catch((error) => {
        // The case's own check fails, with the details.
        if (!(error instanceof WaitTimeoutError)) throw error;
      });
    return reports;
  }
}

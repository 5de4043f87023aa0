/**
 * `dump`: every file that the parts before it left, looked at by Kafka's DumpLogSegments and by this
 * program's `dump-log`; then damaged copies, which both must report.
 *
 * The tool ends well whatever it finds; what is wrong it says in its output. Checkpoint files without a
 * suffix are none of its business; Kafka reads them when it opens a folder, in `tools` and `folders`.
 */
import { ConfigResourceType, configsOf } from "../../../cluster/image/metadata_image.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { METADATA_LOG_NAME, metadataImageIn } from "../directories/metadata_image_in.ts";
import { CLUSTER_METADATA_TOPIC } from "../../../storage/topic_partition.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { takhinCommand } from "../nodes.ts";
import { dataFolder, emptyFolder, filesBelow } from "../paths.ts";
import { ProgramError, run } from "../processes.ts";
import { CheckError, type Report, requireTrue } from "../report.ts";

/** Folders, named by the part that left them. */
const FOLDERS = {
  matrix: "matrix/logs",
  "crash, killed by and by": "crash/logs",
  "crash, killed again and again": "crash/kills/logs",
  groups: "groups",
  tools: "tools/takhin/logs",
  compaction: "compaction/takhin/logs",
  "compaction, opened by Kafka": "compaction/takhin-opened/logs",
  "snapshots, opened by both": "snapshots/logs",
  "snapshots of topics, restored": "topic_snapshots/takhin/logs",
  "tools, opened by Kafka in between": "tools/takhin-opened/logs",
  "tools, begun by Kafka": "tools/apache-kafka-opened/logs",
  "folders, stopped": "folders/stopped",
  "folders, killed, started and stopped": "folders/killed",
  "folders, stopped after Kafka": "folders/after-kafka",
  "folders, of an older release": "folders/old-features",
  streams: "streams/logs",
  connect: "connect/logs",
};

/** How many of them have their turn in the small size. */
const FOLDERS_SMALL = 8;

const METADATA_LOG = `/${METADATA_LOG_NAME}/`;

/** Kafka's decoders of records, by the topics that they are for. */
const DECODERS: Readonly<Record<string, string>> = {
  "__consumer_offsets": "--offsets-decoder",
  "__transaction_state": "--transaction-log-decoder",
  "__share_group_state": "--share-group-state-decoder",
  [CLUSTER_METADATA_TOPIC]: "--cluster-metadata-decoder",
};

/** Folders on their way to deletion have the room in their indexes that Kafka had set aside. */
const DOOMED = /-delete\//;
const DUMPED = /\/(\d{20}\.(log|index|timeindex|txnindex|snapshot)|[^/]*\.checkpoint)$/;
/** What both read: Takhin does not show the transaction index. */
const OWN_DUMPED = /\.(log|index|timeindex|snapshot|checkpoint)$/;
const BATCH_FILE = /\.(log|checkpoint)$/;
const INDEX = /\.(index|timeindex)$/;

export async function dump(report: Report, tools: KafkaTools): Promise<void> {
  for (
    const [part, folder] of report.some(Object.entries(FOLDERS), FOLDERS_SMALL, ([part]) => part)
  ) {
    const files = await filesBelow(dataFolder(folder)).catch(() => []); // None: it is said below.
    const dumped = files.filter((path) => DUMPED.test(path) && !DOOMED.test(path));
    if (report.hasLeftOut && dumped.length === 0) {
      report.notRun(part);
      continue;
    }
    const there = await report.check(`${part} left files`, () => {
      requireTrue(dumped.length > 0, `there are none; run the part before`);
      return countsOf(dumped);
    });
    if (there) await new FolderDump(part, dumped, report, tools).check();
  }
  await checkDamage(report, tools);
}

/** How many files there are of each kind. */
function countsOf(files: readonly string[]): string {
  const kinds = Map.groupBy(files, (path) => path.slice(path.lastIndexOf(".")));
  return [...kinds].map(([kind, all]) => `${all.length} ${kind}`).sort().join(", ");
}

/** All files of one part. */
class FolderDump {
  constructor(
    private readonly part: string,
    private readonly files: readonly string[],
    private readonly report: Report,
    private readonly tools: KafkaTools,
  ) {}

  private async dumpLog(files: readonly string[], ...options: string[]) {
    const args = ["--files", files.join(","), ...options];
    const { code, stdout, stderr } = await this.tools.run("kafka-dump-log", args);
    requireTrue(code === 0, `exit code ${code}: ${stderr}`);
    return { stdout, stderr };
  }

  /** The same, where it must have nothing to complain of. */
  private async dumpQuietly(files: readonly string[], ...options: string[]): Promise<string> {
    const { stdout, stderr } = await this.dumpLog(files, ...options);
    const torn = /^Found .*/m.exec(stdout);
    requireTrue(stderr === "" && torn === null, stderr + (torn?.[0] ?? ""));
    return stdout;
  }

  async check(): Promise<void> {
    const { part, files, report } = this;
    await report.check(`kafka-dump-log finds all of ${part} valid`, async () => {
      const batches = requireValid(await this.dumpQuietly(files));
      return `${batches} batches`;
    });
    await report.check(`kafka-dump-log --deep-iteration passes ${part}`, () => this.checkDeep());
    const indexes = files.filter((path) => INDEX.test(path));
    await report.check(`kafka-dump-log --verify-index-only passes ${part}`, async () => {
      await this.dumpQuietly(indexes, "--verify-index-only");
      return `${indexes.length} indexes`;
    });
    await report.check(`kafka-dump-log --index-sanity-check passes ${part}`, async () => {
      const output = await this.dumpQuietly(indexes, "--index-sanity-check");
      const passed = output.match(/(passed sanity check|is empty)\.$/gm) ?? [];
      requireTrue(passed.length === indexes.length, output);
    });
    for (const [topic, decoder] of Object.entries(DECODERS)) await this.decode(topic, decoder);
    await report.check(`takhin dump-log --check passes ${part}`, async () => {
      const { code, stderr } = await takhinDumpLog(files.filter((path) => OWN_DUMPED.test(path)));
      requireTrue(code === 0 && stderr === "", stderr);
    });
  }

  private async checkDeep(): Promise<string> {
    const batchFiles = this.files.filter((path) => BATCH_FILE.test(path));
    requireValid(await this.dumpRecords(batchFiles, "--deep-iteration", "--skip-record-metadata"));
    return `${batchFiles.length} files`;
  }

  /** Records must follow each other without holes, unless their topic is compacted. */
  private async dumpRecords(files: readonly string[], ...options: string[]): Promise<string> {
    const { stdout, stderr } = await this.dumpLog(files, ...options);
    const compacted = this.compactedTopics();
    let file = "";
    for (const line of stderr.split("\n")) {
      const named = /^Non-consecutive offsets in (.*)$/.exec(line);
      if (named !== null) file = named[1];
      const pair = /^ {2}(-?\d+) is followed by (-?\d+)$/.exec(line);
      requireTrue(named !== null || pair !== null || line === "", line);
      if (pair === null) continue;
      const [from, to] = [Number(pair[1]), Number(pair[2])];
      // The tool takes every log to begin at 0.
      const isBegin = from === -1 && to >= baseOffsetOf(file);
      requireTrue(isBegin || (to > from && compacted.has(topicOf(file))), `${file}: ${line}`);
    }
    return stdout;
  }

  private compactedTopics(): Set<string> {
    const at = (path: string) => path.indexOf(METADATA_LOG) + METADATA_LOG.length;
    const logs = this.files.filter((path) => path.includes(METADATA_LOG))
      .map((path) => path.slice(0, at(path) - 1));
    const images = [...new Set(logs)].map(metadataImageIn);
    return new Set(
      images.flatMap((image) =>
        [...image.topicsByName.keys()].filter((topic) =>
          configsOf(image, ConfigResourceType.TOPIC, topic).get("cleanup.policy")?.includes(
            "compact",
          )
        )
      ),
    );
  }

  private async decode(topic: string, decoder: string): Promise<void> {
    const files = this.files.filter((path) => BATCH_FILE.test(path) && topicOf(path) === topic);
    if (files.length === 0) return;
    await this.report.check(`kafka-dump-log ${decoder} reads ${this.part}`, async () => {
      const output = await this.dumpRecords(files, decoder);
      const failed = /^.*(Error at |Unknown record type).*$/m.exec(output);
      if (failed !== null) throw new CheckError(failed[0]);
      const records = output.match(/^\| offset: .* (key|payload): (\{"type"|<DELETE>)/gm) ?? [];
      requireTrue(records.length > 0 || topic !== CLUSTER_METADATA_TOPIC, "it finds none");
      return `${records.length} records`;
    });
  }
}

/** Every batch has the checksum that it says. Returns how many there are. */
function requireValid(output: string): number {
  const batches = output.split("\n").filter((line) => line.startsWith("baseOffset: "));
  const wrong = batches.find((line) => !line.endsWith("isvalid: true"));
  if (wrong !== undefined) throw new CheckError(wrong);
  requireTrue(batches.length > 0, "it finds no batches");
  return batches.length;
}

/** Where a file begins; a snapshot of metadata begins at 0 whatever its name says. */
function baseOffsetOf(path: string): number {
  const name = path.slice(path.lastIndexOf("/") + 1);
  return name.endsWith(".log") ? Number(name.slice(0, 20)) : 0;
}

/** The topic that a file belongs to. */
function topicOf(path: string): string {
  const folder = path.split("/").at(-2) ?? "";
  return folder.slice(0, folder.lastIndexOf("-"));
}

async function takhinDumpLog(files: readonly string[]): Promise<{ code: number; stderr: string }> {
  return await run([...await takhinCommand(), "dump-log", "--check", ...files]);
}

interface Damage {
  readonly what: string;
  /** Ending of the file that is damaged. */
  readonly suffix: string;
  /** The byte of which a bit is turned over. */
  readonly at: number;
  /** What Kafka's tool says of it. */
  readonly kafka: RegExp;
  /** What this program says of it. */
  readonly takhin: RegExp;
}

const DAMAGES: readonly Damage[] = [
  {
    what: "a byte in a batch",
    suffix: ".log",
    at: 1000,
    kafka: /isvalid: false/,
    takhin: /the batch at byte \d+ has a wrong checksum/,
  },
  {
    what: "an offset in the offset index",
    suffix: ".index",
    at: 3,
    kafka: /Mismatches in :[\s\S]*Index offset: \d+, log offset: \d+/,
    takhin: /offset \d+ points to byte \d+, where none ends with it/,
  },
  {
    what: "a time in the time index",
    suffix: ".timeindex",
    at: 7,
    kafka: /Found timestamp mismatch in :[\s\S]*Index timestamp: \d+, log timestamp: \d+/,
    takhin: /timestamp \d+ is not the largest up to offset \d+/,
  },
];

/** One bit is turned over in a copy of a partition's files. */
async function checkDamage(report: Report, tools: KafkaTools): Promise<void> {
  const source = dataFolder("matrix/logs/java-gzip-0");
  for (const { what, suffix, at, kafka, takhin } of DAMAGES) {
    const folder = await emptyFolder(dataFolder(`dump${suffix}`));
    const name = `${"0".repeat(20)}${suffix}`;
    const path = joinPath(folder, name);
    await report.check(`kafka-dump-log and takhin dump-log report ${what}`, async () => {
      for (const file of await filesBelow(source)) {
        await Deno.copyFile(file, joinPath(folder, file.slice(source.length + 1)));
      }
      const bytes = await Deno.readFile(path);
      bytes[at] ^= 1;
      await Deno.writeFile(path, bytes);
      const theirs = await tools.run("kafka-dump-log", ["--files", path]);
      requireTrue(
        kafka.test(theirs.stdout + theirs.stderr),
        `Kafka says ${theirs.stderr || "nothing"}`,
      );
      const ours = await takhinDumpLog([path]);
      if (ours.code !== 1) throw new ProgramError(`takhin ended with ${ours.code}: ${ours.stderr}`);
      requireTrue(takhin.test(ours.stderr), `takhin says ${ours.stderr}`);
    });
  }
}

/**
 * `crash`: kcat produces 300 MB (100 MB at small size) while the broker is repeatedly killed. The
 * producer is idempotent and writes to one partition, so the log must equal the input: no
 * acknowledged record is lost, duplicated or reordered.
 *
 * Then a second broker is killed `COMPAT_CRASH_KILLS` times under the load of
 * `tests/system/storage/crash_test.ts`. All records are read after each kill, so 20 kills take one
 * minute and 50 take four.
 */
import { createHash } from "node:crypto";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { killUnderLoad } from "../../support/load/kill_rounds.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import { mustRun, run } from "../../support/processes/run.ts";
import { type RunningNode, startTakhin } from "../../support/processes/running_node.ts";
import { ProgramError } from "../../support/processes/spawn.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { CheckError, type Report, requireTrue } from "../report.ts";

const LINE_BYTES = 1024;
const SEED = 1;

const KILLS = Number(Deno.env.get("COMPAT_CRASH_KILLS") ?? 20);

interface Load {
  readonly lines: number;
  /** The log sizes at which the broker is killed. */
  readonly killAtBytes: readonly number[];
  /** How many times the second broker is killed under load. */
  readonly kills: number;
}

const FULL: Load = {
  lines: 300_000,
  killAtBytes: [50e6, 100e6, 150e6, 200e6, 250e6],
  kills: KILLS,
};
const SMALL: Load = { lines: 100_000, killAtBytes: [40e6], kills: 2 };

/** Interval for polling the log size. */
const POLL_INTERVAL_MS = 10;

const WRITE_TIMEOUT_MS = 400_000;

/**
 * Creates several segments, so that a restart finds closed segments as well as the one that it must
 * recover. The first kill also leaves a preallocated segment.
 */
const CONFIG = { "log.segment.bytes": "33554432" };

export async function crash(report: Report, tools: KafkaTools): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("crash"));
  const site = await createSite(directory, CONFIG);
  const load = report.isSmall ? SMALL : FULL;
  const { lines, kills, killAtBytes } = load;
  const amount = `${lines * LINE_BYTES / 1_024_000} MB`;
  const input = joinPath(directory, "input");
  const digest = await writeInput(input, lines);
  await using broker = new RestartableBroker(await startTakhin(site));
  for (const [topic, ...config] of [["steady", "--config", "preallocate=true"], ["killed"]]) {
    const topicArgs = [
      "--bootstrap-server",
      broker.bootstrap,
      "--topic",
      topic,
      "--partitions",
      "1",
    ];
    await tools.mustRun("kafka-topics", ["--create", ...topicArgs, ...config]);
  }
  await report.check(`${amount} are stored intact`, async () => {
    await write(broker, "steady", input);
    return await requireLog(broker, "steady", digest, lines);
  });
  const times = killAtBytes.length;
  await report.check(`${amount} are stored intact despite ${times} kills`, async () => {
    const sizes = await writeWhileKilling(broker, input, killAtBytes);
    const megabytes = sizes.map((bytes) => Math.round(bytes / 1e6)).join(", ");
    return `${await requireLog(broker, "killed", digest, lines)}, killed at ${megabytes} MB`;
  });
  await report.check("the records survive a kill of the idle broker", async () => {
    await broker.kill();
    await broker.start();
    await requireLog(broker, "steady", digest, lines);
    return await requireLog(broker, "killed", digest, lines);
  });
  await report.check("the broker shuts down gracefully", () => broker.stop());
  await Deno.remove(input);
  const { seed } = report;
  await report.check(
    `no record is lost, duplicated or reordered after ${kills} kills`,
    async () => {
      const killed = joinPath(directory, "kills/logs");
      return JSON.stringify(await killUnderLoad({ dataDirectory: killed, kills, seed }));
    },
  );
}

/** A broker that can be killed and restarted with the same directories and ports. */
class RestartableBroker implements AsyncDisposable {
  constructor(private node: RunningNode) {}

  get site(): NodeSite {
    return this.node.site;
  }

  get bootstrap(): string {
    return this.node.bootstrap;
  }

  async start(): Promise<void> {
    this.node = await startTakhin(this.site);
  }

  kill(): Promise<void> {
    return this.node.kill();
  }

  stop(): Promise<void> {
    return this.node.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

/** Writes numbered lines of poorly compressible text and returns their digest. */
async function writeInput(path: string, lines: number): Promise<string> {
  const random = new SeededRandom(SEED);
  const hash = createHash("sha256");
  const file = await Deno.open(path, { create: true, write: true });
  const noise = random.bytes(lines).toHex();
  const writer = file.writable.getWriter();
  for (let i = 0; i < lines; i++) {
    const number = String(i).padStart(9, "0");
    const line = `${number} ${noise.slice(i, i + LINE_BYTES - 11).padEnd(LINE_BYTES - 11, "~")}\n`;
    const bytes = new TextEncoder().encode(line);
    hash.update(bytes);
    await writer.write(bytes);
  }
  await writer.close();
  return hash.digest("hex");
}

/** Produces the file with kcat, which succeeds only if every line is acknowledged. */
async function write(broker: RestartableBroker, topic: string, input: string): Promise<void> {
  const target = ["-b", broker.bootstrap, "-t", topic, "-p", "0", "-E", "-l", input];
  const settings = [
    "enable.idempotence=true",
    "acks=all",
    "linger.ms=5",
    "queue.buffering.max.kbytes=16384",
    "reconnect.backoff.max.ms=500",
    `message.timeout.ms=${WRITE_TIMEOUT_MS}`,
  ];
  await mustRun(["kcat", "-P", ...target, ...settings.flatMap((each) => ["-X", each])], {
    timeoutMs: WRITE_TIMEOUT_MS,
  });
}

/**
 * Produces while the broker is killed and restarted. Returns the log size in bytes at each kill.
 */
async function writeWhileKilling(
  broker: RestartableBroker,
  input: string,
  killAtBytes: readonly number[],
): Promise<number[]> {
  const kills: number[] = [];
  let isWriting = true;
  const writing = write(broker, "killed", input).finally(() => isWriting = false);
  writing.catch(() => {}); // It is awaited below.
  for (const bytes of killAtBytes) {
    while (isWriting && await logSize(broker.site, "killed") < bytes) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    }
    if (!isWriting) break;
    await broker.kill();
    if (isWriting) kills.push(await logSize(broker.site, "killed"));
    await broker.start();
  }
  await writing;
  requireTrue(
    kills.length === killAtBytes.length,
    `kcat finished after ${kills.length} of ${killAtBytes.length} kills`,
  );
  return kills;
}

async function logSize(site: NodeSite, topic: string): Promise<number> {
  const directory = joinPath(site.data, `${topic}-0`);
  let size = 0;
  for await (const { name } of Deno.readDir(directory)) {
    if (name.endsWith(".log")) size += (await Deno.stat(joinPath(directory, name))).size;
  }
  return size;
}

/** Checks that the consumed records equal the input and that the log end offset matches. */
async function requireLog(
  broker: RestartableBroker,
  topic: string,
  expected: string,
  lines: number,
): Promise<string> {
  const hash = createHash("sha256");
  const from = ["-b", broker.bootstrap, "-t", topic, "-p", "0", "-o", "beginning"];
  const { code, stderr } = await run(["kcat", "-C", "-q", "-e", ...from], {
    output: (chunk) => hash.update(chunk),
  });
  if (code !== 0) throw new ProgramError(`kcat exited with ${code}: ${stderr}`);
  const found = hash.digest("hex");
  if (found !== expected) throw new CheckError(`${topic}: sha256 ${found} instead of ${expected}`);
  const query = await mustRun(["kcat", "-Q", "-b", broker.bootstrap, "-t", `${topic}:0:-1`]);
  const end = new TextDecoder().decode(query);
  requireTrue(
    end.includes(`offset ${lines}`),
    `unexpected log end offset of ${topic}: ${end.trim()}`,
  );
  return `sha256 ${found.slice(0, 16)}…`;
}

/**
 * `crash`: 300 MB, in the small size 100, go in through kcat while the broker is killed again and again.
 * kcat's producer is idempotent and has one partition, so what is in the log afterwards must be its
 * input: nothing that was acknowledged is lost, nothing is there twice, and the order is the same.
 *
 * Then another one is killed again and again under the load of `tests/system/storage/crash_test.ts`, so often as
 * `COMPAT_CRASH_KILLS` says. All that it ever kept is read after each kill, so that fifty take four
 * minutes, and twenty one.
 */
import { createHash } from "node:crypto";
import { systemRandom } from "../../../lib/random.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { killUnderLoad } from "../../support/load/kill_rounds.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { makeSite, type NodeSite, type RunningNode, startTakhin } from "../nodes.ts";
import { dataFolder, emptyFolder } from "../paths.ts";
import { mustRun, ProgramError, run } from "../processes.ts";
import { CheckError, type Report, requireTrue } from "../report.ts";

const LINE_BYTES = 1024;
const SEED = 1;

const KILLS = Number(Deno.env.get("COMPAT_CRASH_KILLS") ?? 20);
/** So many seeds there are; the one that was taken is named where something fails. */
const SEEDS = 1_000_000;

interface Load {
  readonly lines: number;
  /** When the broker is killed: as soon as the log holds so many bytes. */
  readonly killAtBytes: readonly number[];
  /** How often another one is killed under load afterwards. */
  readonly kills: number;
}

const FULL: Load = {
  lines: 300_000,
  killAtBytes: [50e6, 100e6, 150e6, 200e6, 250e6],
  kills: KILLS,
};
const SMALL: Load = { lines: 100_000, killAtBytes: [40e6], kills: 2 };

/** How often the log's size is looked at, in milliseconds. */
const LOOK_MS = 10;

/** How long all of it may take, in milliseconds. */
const WRITE_TIMEOUT_MS = 400_000;

/**
 * Several segments, so that a restart finds finished ones as well as the one that it must check; the
 * first kill finds a preallocated one, too.
 */
const CONFIG = { "log.segment.bytes": "33554432" };

export async function crash(report: Report, tools: KafkaTools): Promise<void> {
  const folder = await emptyFolder(dataFolder("crash"));
  const site = await makeSite(folder, CONFIG);
  const load = report.isSmall ? SMALL : FULL;
  const { lines, kills, killAtBytes } = load;
  const amount = `${lines * LINE_BYTES / 1_024_000} MB`;
  const input = joinPath(folder, "input");
  const digest = await writeInput(input, lines);
  await using broker = new KilledBroker(await startTakhin(site));
  for (const [topic, ...config] of [["steady", "--config", "preallocate=true"], ["killed"]]) {
    const shape = ["--bootstrap-server", broker.bootstrap, "--topic", topic, "--partitions", "1"];
    await tools.mustRun("kafka-topics", ["--create", ...shape, ...config]);
  }
  await report.check(`${amount} arrive as they were`, async () => {
    await write(broker, "steady", input);
    return await requireLog(broker, "steady", digest, lines);
  });
  const times = killAtBytes.length;
  await report.check(`${amount} arrive as they were, with ${times} kills meanwhile`, async () => {
    const sizes = await writeWhileKilling(broker, input, killAtBytes);
    const held = sizes.map((bytes) => Math.round(bytes / 1e6)).join(", ");
    return `${await requireLog(broker, "killed", digest, lines)}, killed when it held ${held} MB`;
  });
  await report.check("they are there after one more kill, with nobody writing", async () => {
    await broker.kill();
    await broker.start();
    await requireLog(broker, "steady", digest, lines);
    return await requireLog(broker, "killed", digest, lines);
  });
  await report.check("the broker stops in order", () => broker.stop());
  await Deno.remove(input);
  const seed = Math.floor(systemRandom.fraction() * SEEDS);
  await report.check(`all is there once and in order after ${kills} kills`, async () => {
    const killed = joinPath(folder, "kills/logs");
    return JSON.stringify(await killUnderLoad({ dataFolder: killed, kills, seed }));
  });
}

/** A broker that is killed and started again in the same place. */
class KilledBroker implements AsyncDisposable {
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

/** Writes numbered lines of text that compresses badly. Returns their digest. */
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

/** kcat writes the file; it ends well only once every line is acknowledged. */
async function write(broker: KilledBroker, topic: string, input: string): Promise<void> {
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
 * Writes while the broker is killed and started again.
 * Returns how many bytes the log held at each kill.
 */
async function writeWhileKilling(
  broker: KilledBroker,
  input: string,
  killAtBytes: readonly number[],
): Promise<number[]> {
  const kills: number[] = [];
  let isWriting = true;
  const writing = write(broker, "killed", input).finally(() => isWriting = false);
  writing.catch(() => {}); // It is waited for below.
  for (const bytes of killAtBytes) {
    while (isWriting && await logSize(broker.site, "killed") < bytes) {
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
    if (!isWriting) break;
    await broker.kill();
    if (isWriting) kills.push(await logSize(broker.site, "killed"));
    await broker.start();
  }
  await writing;
  requireTrue(
    kills.length === killAtBytes.length,
    `kcat was done after ${kills.length} of ${killAtBytes.length} kills`,
  );
  return kills;
}

async function logSize(site: NodeSite, topic: string): Promise<number> {
  const folder = joinPath(site.data, `${topic}-0`);
  let size = 0;
  for await (const { name } of Deno.readDir(folder)) {
    if (name.endsWith(".log")) size += (await Deno.stat(joinPath(folder, name))).size;
  }
  return size;
}

/** What kcat reads back is the input, and the log ends with it. */
async function requireLog(
  broker: KilledBroker,
  topic: string,
  expected: string,
  lines: number,
): Promise<string> {
  const hash = createHash("sha256");
  const from = ["-b", broker.bootstrap, "-t", topic, "-p", "0", "-o", "beginning"];
  const { code, stderr } = await run(["kcat", "-C", "-q", "-e", ...from], {
    output: (chunk) => hash.update(chunk),
  });
  if (code !== 0) throw new ProgramError(`kcat ended with ${code}: ${stderr}`);
  const found = hash.digest("hex");
  if (found !== expected) throw new CheckError(`${topic}: sha256 ${found} instead of ${expected}`);
  const query = await mustRun(["kcat", "-Q", "-b", broker.bootstrap, "-t", `${topic}:0:-1`]);
  const end = new TextDecoder().decode(query);
  requireTrue(end.includes(`offset ${lines}`), `the log of ${topic} ends elsewhere: ${end.trim()}`);
  return `sha256 ${found.slice(0, 16)}…`;
}

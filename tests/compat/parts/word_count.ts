/**
 * Runs instances of the Kafka Streams word count, generates their input, and checks their counts.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { mustRun, outputOf } from "../../support/processes/run.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { sleep } from "../../support/sleep.ts";
import { removeDirectory } from "../paths.ts";
import { CheckError, requireTrue } from "../report.ts";

interface Cluster {
  readonly bootstrap: string;
}

/** The input that is produced at a time, between two scenario steps. */
const CHUNK = { lines: 10_000, wordsPerLine: 8 };
/** The input that is produced repeatedly while a fault is injected. */
const TRICKLE = { lines: 50, intervalMs: 200 };
const VOCABULARY = 3000;
const SEED = 848;

const HEAP_MIB = 256;
const THREAD_DUMP_TIMEOUT_MS = 60_000;

/**
 * Whether a stopped instance remains in the group (the Streams default) or leaves it. The group
 * waits for a member that remains, so that member uses the minimum session timeout.
 */
const MEMBERSHIPS = {
  remain: { "session.timeout.ms": "6000" },
  leave: { "session.timeout.ms": "45000" },
};

/** An instance of the application, with its own state directory. */
export class Instance implements AsyncDisposable {
  private program: RunningProgram | undefined;

  constructor(
    private readonly name: string,
    private readonly directory: string,
    private readonly broker: Cluster,
    private readonly settings: Readonly<Record<string, string>>,
  ) {}

  private get stateDirectory(): string {
    return joinPath(this.directory, `state-${this.name}`);
  }

  async start(membership: keyof typeof MEMBERSHIPS): Promise<void> {
    const config = {
      ...this.settings,
      // In a streams group, the broker sets the session timeout.
      ...this.settings["group.protocol"] === "streams" ? {} : MEMBERSHIPS[membership],
      "bootstrap.servers": this.broker.bootstrap,
      "client.id": this.name,
      "state.dir": this.stateDirectory,
    };
    const args = Object.entries(config).map(([key, value]) => `${key}=${value}`);
    this.program = await new RunningProgram(`the ${this.name} instance`, [
      ...javaCommand(HEAP_MIB, "warn"),
      "WordCount",
      "lines",
      "counts",
      membership,
      ...args,
    ], { logPath: joinPath(this.directory, `${this.name}.log`) }).ready(
      /^CREATED|^REBALANCING|^RUNNING/,
    );
  }

  async waitForLine(line: RegExp): Promise<void> {
    await this.program!.waitForLine(line);
  }

  /** Also returns the latest warnings and errors, which explain a thread that has died. */
  async threadDump(): Promise<string> {
    const { program } = this;
    if (program === undefined) return "not started\n";
    const command = ["jcmd", String(program.pid), "Thread.print", "-l"];
    const threads = program.hasExited
      ? "not running\n"
      : await outputOf(command, { timeoutMs: THREAD_DUMP_TIMEOUT_MS });
    return `${threads}\nStandard error:\n${program.stderr}`;
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    await this.program!.kill();
  }

  async stop(): Promise<void> {
    await this.program!.stop();
    await this.program!.waitForLine(/^closed$/);
  }

  deleteState(): Promise<void> {
    return removeDirectory(this.stateDirectory);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program?.kill();
  }
}

/** Produces the input and tracks the expected counts. */
export class Input {
  private readonly random = new SeededRandom(SEED);
  private readonly expected = new Map<string, number>();
  private words = 0;

  constructor(
    private readonly broker: Cluster,
    private readonly path: string,
    private readonly changelog: string,
  ) {}

  /** Produces one chunk. */
  async write(lineCount = CHUNK.lines): Promise<void> {
    const lines = Array.from({ length: lineCount }, () => this.line());
    await Deno.writeTextFile(this.path, lines.join(""));
    const producer = ["-P", "-b", this.broker.bootstrap, "-X", "enable.idempotence=true"];
    // Without -E, kcat exits when it loses its connections.
    await mustRun(["kcat", "-E", ...producer, "-t", "lines", "-l", this.path]);
  }

  /** Produces input while `action` runs, and returns when all of it is counted. */
  async writeDuring(action: () => Promise<unknown>): Promise<string> {
    const before = this.words;
    let isDone = false;
    const trickle = async () => {
      while (!isDone) {
        await this.write(TRICKLE.lines);
        await sleep(TRICKLE.intervalMs);
      }
    };
    const run = async () => {
      await this.waitUntilCounted(before + 1);
      await action();
    };
    await Promise.all([trickle(), run().finally(() => isDone = true)]);
    await this.waitUntilCounted();
    return `${this.words - before} words`;
  }

  /** Produces one chunk and returns as soon as some of its words are counted. */
  async writeAndAwaitProgress(): Promise<string> {
    const before = this.words;
    await this.write();
    const sum = await this.waitUntilCounted(before + 1);
    return `when ${sum - before} of ${this.words - before} words were counted`;
  }

  private line(): string {
    const words = Array.from({ length: CHUNK.wordsPerLine }, () => {
      // Some words are frequent, most are rare.
      const word = `word${Math.floor(VOCABULARY * this.random.fraction() ** 3)}`;
      this.expected.set(word, (this.expected.get(word) ?? 0) + 1);
      this.words++;
      return word;
    });
    return `${words.join(" ")}\n`;
  }

  /** Waits until at least this many words are counted, and returns the total. */
  waitUntilCounted(words = this.words): Promise<number> {
    return eventually(`${words} words are counted`, async (observe) => {
      const counts = await readCounts(this.broker, "counts", "%s");
      const sum = counts.values().reduce((total, count) => total + count, 0);
      observe(`${sum}`);
      return sum >= words ? sum : undefined;
    });
  }

  /** Checks that the final counts in the output topic and the changelog match the input. */
  async requireCounts(): Promise<string> {
    for (const [topic, format] of [["counts", "%s"], [this.changelog, "q"]]) {
      const found = await readCounts(this.broker, topic, format);
      for (const [word, count] of this.expected) {
        requireTrue(
          found.get(word) === count,
          `${topic} has count ${found.get(word)} for ${word}, expected ${count}`,
        );
      }
      requireTrue(
        found.size === this.expected.size,
        `${topic} has words that are not in the input`,
      );
    }
    return `${this.words} words, ${this.expected.size} distinct`;
  }
}

/**
 * Returns the last count of each word in a topic. Throws `CheckError` if a word's count does not
 * increase, which indicates a lost or duplicate update.
 */
async function readCounts(
  { bootstrap }: Cluster,
  topic: string,
  format: string,
): Promise<Map<string, number>> {
  const unpack = format === "%s" ? [] : ["-s", `value=${format}`];
  const args = ["-b", bootstrap, "-t", topic, "-o", "beginning", "-f", "%k %s\n"];
  const output = await mustRun(["kcat", "-C", "-q", "-e", ...unpack, ...args]);
  const counts = new Map<string, number>();
  for (const line of new TextDecoder().decode(output).split("\n").filter((each) => each !== "")) {
    const [word, text] = line.split(" ");
    const count = Number(text);
    const last = counts.get(word) ?? 0;
    if (!(count > last)) throw new CheckError(`${topic}: ${text} comes after ${last} for ${word}`);
    counts.set(word, count);
  }
  return counts;
}

/**
 * The word count with Kafka Streams, as a program whose instances come and go: what it is given to
 * count, and what it has counted.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { eventually } from "../eventually.ts";
import { javaCommand } from "../nodes.ts";
import { removeFolder } from "../paths.ts";
import { mustRun } from "../processes.ts";
import { CheckError, requireTrue } from "../report.ts";
import { RunningProgram } from "../running_program.ts";
import type { Subject } from "../subject.ts";

/** One piece of input: written at once, between two events. */
const PIECE = { lines: 10_000, wordsPerLine: 8 };
const VOCABULARY = 3000;
const SEED = 848;

const HEAP_MIB = 256;

/**
 * What becomes of an instance's member when it is stopped: it remains in the group, as is Streams'
 * default, or it leaves. One that remains is waited for, so its session is as short as brokers allow.
 */
const MEMBERSHIPS = {
  remain: { "session.timeout.ms": "6000" },
  leave: { "session.timeout.ms": "45000" },
};

/** An instance of the application, with a folder for its stores. */
export class Instance implements AsyncDisposable {
  private program: RunningProgram | undefined;

  constructor(
    private readonly name: string,
    private readonly folder: string,
    private readonly broker: Subject,
    private readonly settings: Readonly<Record<string, string>>,
  ) {}

  private get stateFolder(): string {
    return joinPath(this.folder, `state-${this.name}`);
  }

  async start(membership: keyof typeof MEMBERSHIPS): Promise<void> {
    const config = {
      ...this.settings,
      ...MEMBERSHIPS[membership],
      "bootstrap.servers": this.broker.bootstrap,
      "client.id": this.name,
      "state.dir": this.stateFolder,
    };
    const args = Object.entries(config).map(([key, value]) => `${key}=${value}`);
    this.program = await RunningProgram.start(
      `the ${this.name} instance`,
      joinPath(this.folder, `${this.name}.log`),
      [...javaCommand(HEAP_MIB, "warn"), "WordCount", "lines", "counts", membership, ...args],
      /^CREATED|^REBALANCING|^RUNNING/,
    );
  }

  async says(line: RegExp): Promise<void> {
    await this.program!.says(line);
  }

  /** Ends it as `kill -9` does. */
  async kill(): Promise<void> {
    await this.program!.kill();
  }

  async stop(): Promise<void> {
    await this.program!.stop();
    await this.program!.says(/^closed$/);
  }

  /** Removes its stores. */
  forget(): Promise<void> {
    return removeFolder(this.stateFolder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program?.kill();
  }
}

/** What is written, and what is to be counted of it. */
export class Input {
  private readonly random = new SeededRandom(SEED);
  private readonly expected = new Map<string, number>();
  private words = 0;

  constructor(
    private readonly broker: Subject,
    private readonly path: string,
    private readonly changelog: string,
  ) {}

  /** Writes a piece. */
  async write(): Promise<void> {
    const lines = Array.from({ length: PIECE.lines }, () => this.line());
    await Deno.writeTextFile(this.path, lines.join(""));
    await mustRun(["kcat", "-P", "-b", this.broker.bootstrap, "-t", "lines", "-l", this.path]);
  }

  /** Writes a piece, and returns as soon as some words of it are counted. */
  async writeAndLeaveUndone(): Promise<string> {
    const before = this.words;
    await this.write();
    const sum = await this.counted(before + 1);
    return `when ${sum - before} of ${this.words - before} words were counted`;
  }

  private line(): string {
    const words = Array.from({ length: PIECE.wordsPerLine }, () => {
      // Some words are frequent, most are rare.
      const word = `word${Math.floor(VOCABULARY * this.random.fraction() ** 3)}`;
      this.expected.set(word, (this.expected.get(word) ?? 0) + 1);
      this.words++;
      return word;
    });
    return `${words.join(" ")}\n`;
  }

  /** Waits until so many words are counted. Returns how many are. */
  counted(words = this.words): Promise<number> {
    return eventually(`${words} words are counted`, async (say) => {
      const counts = await readCounts(this.broker, "counts", "%s");
      const sum = counts.values().reduce((total, count) => total + count, 0);
      say(`${sum}`);
      return sum >= words ? sum : undefined;
    });
  }

  /** Both the output and the changelog end with the counts of the input. */
  async requireCounts(): Promise<string> {
    for (const [topic, form] of [["counts", "%s"], [this.changelog, "q"]]) {
      const found = await readCounts(this.broker, topic, form);
      for (const [word, count] of this.expected) {
        requireTrue(
          found.get(word) === count,
          `${topic} has ${found.get(word)} for ${word}, which the input has ${count} times`,
        );
      }
      requireTrue(found.size === this.expected.size, `${topic} has words that the input has not`);
    }
    return `${this.words} words, ${this.expected.size} distinct ones`;
  }
}

/**
 * The last count of each word in a topic.
 * Throws `CheckError` where a later count of a word is not higher: it went back, or was made twice.
 */
async function readCounts(
  { bootstrap }: Subject,
  topic: string,
  form: string,
): Promise<Map<string, number>> {
  const unpack = form === "%s" ? [] : ["-s", `value=${form}`];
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

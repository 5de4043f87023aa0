/** A JVM that runs cases in Kafka's `TopologyTestDriver`. */
import { lines } from "../../kafka_tools.ts";
import { javaCommand } from "../../nodes.ts";
import { ProgramError } from "../../processes.ts";
import type { Case, Outcome } from "./case.ts";

const HEAP_MIB = 512;
const CASE_TIMEOUT_MS = 120_000;

/** By default, Kafka runs unmodified, with in-memory stores and without its record cache. */
export interface KafkaSettings {
  /** The defects in `kafka_defects.ts` to work around. */
  readonly corrections?: readonly string[];
  /** Kafka's test driver flushes the cache after each record. */
  readonly hasCache?: boolean;
  /** RocksDB is Kafka's default store, but it is several times slower. */
  readonly isPersistent?: boolean;
}

export class KafkaOracle implements AsyncDisposable {
  private readonly child: Deno.ChildProcess;
  private readonly input: WritableStreamDefaultWriter<Uint8Array>;
  private readonly outcomes: AsyncIterator<string>;

  /** `directory` is the state directory, which Kafka empties after each case. */
  constructor(
    directory: string,
    [program, ...args]: readonly string[] = javaCommand(HEAP_MIB, "off"),
  ) {
    this.child = new Deno.Command(program, {
      args: [...args, "StreamsOracle", directory],
      stdin: "piped",
      stdout: "piped",
      stderr: "inherit",
    }).spawn();
    this.input = this.child.stdin.getWriter();
    this.outcomes = lines(this.child.stdout);
  }

  /** Only one call may be pending. Throws `ProgramError` if the JVM exits or times out. */
  async run({ steps, inputs }: Case, settings: KafkaSettings = {}): Promise<Outcome> {
    const request = JSON.stringify({ steps, inputs, ...settings });
    const timer = setTimeout(() => this.child.kill("SIGKILL"), CASE_TIMEOUT_MS);
    try {
      await this.input.write(new TextEncoder().encode(`${request}\n`));
      const response = await this.outcomes.next();
      if (response.done) throw new ProgramError(`StreamsOracle exited or timed out: ${request}`);
      return JSON.parse(response.value);
    } finally {
      clearTimeout(timer);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.input.close().catch(() => {}); // It may have already exited, which `run` reports.
    await this.child.status;
  }
}

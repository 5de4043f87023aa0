/** A JVM that runs cases in Kafka's `TopologyTestDriver`. */
import { javaCommand } from "../../../support/processes/kafka.ts";
import { RunningProgram } from "../../../support/processes/running_program.ts";
import { ProgramError } from "../../../support/processes/spawn.ts";
import type { Case, Outcome } from "./case.ts";

/** Chained joins multiply their inputs: seed 69645671 has over a million output records. */
const HEAP_MIB = 4096;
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
  private readonly jvm: RunningProgram;

  /** `directory` is the state directory, which Kafka empties after each case. */
  constructor(directory: string, java: readonly string[] = javaCommand(HEAP_MIB, "off")) {
    const command = [...java, "StreamsOracle", directory];
    this.jvm = new RunningProgram("StreamsOracle", command, { stdin: "piped", stderr: "inherit" });
  }

  /** Only one call may be pending. Throws `ProgramError` if the JVM exits or times out. */
  async run({ steps, inputs }: Case, settings: KafkaSettings = {}): Promise<Outcome> {
    const request = JSON.stringify({ steps, inputs, ...settings });
    try {
      return JSON.parse(await this.jvm.request(request, CASE_TIMEOUT_MS));
    } catch (cause) {
      throw new ProgramError(`failed to run ${request}: ${cause}`, { cause });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.jvm.closeInput();
  }
}

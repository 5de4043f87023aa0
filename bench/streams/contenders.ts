/**
 * The processes under test. Each reads the commands `start APPLICATION_ID` and `stop` from stdin, prints `done` after
 * each, and exits when stdin ends. A process runs one application after another, so that its code stays compiled.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import type { Kafka } from "../brokers/kafka.ts";
import { installPackage } from "../npm_package.ts";

const SOURCES = joinPath(PROJECT, "bench/streams");

/** The heap limit of the JVM and of Deno. Their defaults are gigabytes, and let them accumulate much more garbage. */
export const HEAP_MIB = 256;
const V8_HEAP = `--max-heap-size=${HEAP_MIB}`;

/** The CPU time of a thread cannot be read once it has exited. */
const FIXED_COMPILER_THREADS = "-XX:-UseDynamicNumberOfCompilerThreads";

export interface Contender {
  readonly name: string;
  readonly command: (address: string, workload: string, stateDirectory: string) => string[];
}

export async function takhinContenders(directory: string) {
  await installPackage(directory);
  // Deno would otherwise find the project's config, which maps the import to the sources.
  await Deno.writeTextFile(joinPath(directory, "deno.json"), '{"nodeModulesDir":"manual"}');
  const program = joinPath(directory, "application.mjs");
  await Deno.copyFile(joinPath(SOURCES, "application.js"), program);
  const deno = [Deno.execPath(), "run", "--quiet", "--allow-all"];
  const limited = [...deno, `--v8-flags=${V8_HEAP}`, program];
  const inMemory = (name: string, command: readonly string[]): Contender => ({
    name,
    command: (address, workload) => [...command, address, workload],
  });
  return {
    memory: inMemory("memory", limited),
    lmdb: { name: "lmdb", command: (...args) => [...limited, ...args] },
    unlimited: inMemory("unlimited", [...deno, program]),
    // On Node.js 20, the heap limit would also shrink the young generation to 2 MiB, which costs much CPU time.
    node: inMemory("node", ["node", program]),
  } satisfies Record<string, Contender>;
}

/** Compiles the program first, because the compiler would otherwise count toward its memory. */
export async function kafkaContenders({ classPath }: Kafka, directory: string) {
  const source = joinPath(SOURCES, "Application.java");
  await mustRun(["javac", "-proc:none", "-cp", classPath, "-d", directory, source]);
  const java = [
    "java",
    `-Xmx${HEAP_MIB}M`,
    FIXED_COMPILER_THREADS,
    "-cp",
    `${classPath}:${directory}`,
    "Application",
  ];
  return {
    rocksdb: { name: "kafka-rocksdb", command: (...args) => [...java, ...args, "rocksdb"] },
    memory: { name: "kafka-memory", command: (...args) => [...java, ...args, "memory"] },
  } satisfies Record<string, Contender>;
}

/** Generous, because a start includes restoring the state. */
const COMMAND_TIMEOUT_MS = 600_000;

export class ApplicationProcess implements AsyncDisposable {
  private readonly process: RunningProgram;

  constructor(readonly name: string, command: readonly string[]) {
    this.process = new RunningProgram(name, command, { stdin: "piped", stderr: "inherit" });
  }

  get pid(): number {
    return this.process.pid;
  }

  /** Resolves once the application's tasks are running. */
  start(applicationId: string): Promise<void> {
    return this.send(`start ${applicationId}`);
  }

  stop(): Promise<void> {
    return this.send("stop");
  }

  requireAlive(): void {
    if (this.process.hasExited) throw new ProgramError(`the application on ${this.name} exited`);
  }

  private async send(command: string): Promise<void> {
    const value = await this.process.request(command, COMMAND_TIMEOUT_MS);
    if (value !== "done") throw new ProgramError(`"${command}" failed on ${this.name}: ${value}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.process.kill();
  }
}

/** Runs `ShareWorkers.java`, a producer and four share consumers, and checks its output. */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { type ClientSecurity, javaEnvironment } from "../clients/security.ts";
import { requireTrue } from "../report.ts";

/** The name of both the topic and the group. */
export const JOBS = "jobs";
export const JOB_PARTITIONS = 6;
/** The group must have these configs, so that no record is skipped or archived. */
export const JOB_GROUP_CONFIGS = {
  "share.auto.offset.reset": "earliest",
  "share.delivery.count.limit": "10",
} as const;
/** Longer than a lock, which a record may have to wait for. */
export const PROGRESS_TIMEOUT_MS = 120_000;

const HEAP_MIB = 512;
/** The number of records that must be committed in every partition to count as progress. */
const PROGRESS_RECORDS = 50;

interface WorkerEvent {
  readonly kind: string;
  readonly time: number;
  readonly partition: number;
  readonly value: number;
}

export class ShareWorkers implements AsyncDisposable {
  private readonly logPath: string;
  private readonly stopFile: string;
  private program: RunningProgram | null = null;

  constructor(directory: string) {
    this.logPath = joinPath(directory, "workers.log");
    this.stopFile = joinPath(directory, "stop");
  }

  async start(bootstrap: string, security?: ClientSecurity): Promise<void> {
    const args = [bootstrap, JOBS, JOBS, String(JOB_PARTITIONS), this.stopFile];
    const command = [...javaCommand(HEAP_MIB, "error"), "ShareWorkers", ...args];
    const options = { logPath: this.logPath, env: security && javaEnvironment(security) };
    this.program = await new RunningProgram("ShareWorkers", command, options).ready(/^started$/);
  }

  async waitForProgress(): Promise<void> {
    const before = (await this.events("committed")).length;
    await eventually("records are committed in every partition", async (observe) => {
      if (this.program!.hasExited) throw this.program!.error("exited");
      const counts = new Array<number>(JOB_PARTITIONS).fill(0);
      for (const { partition } of (await this.events("committed")).slice(before)) {
        counts[partition]++;
      }
      observe(counts.join(", "));
      return Math.min(...counts) >= PROGRESS_RECORDS ? true : undefined;
    }, PROGRESS_TIMEOUT_MS);
  }

  /** Stops the producer, and waits until every record is accepted. Returns a summary. */
  async finish(): Promise<string> {
    const lastLine = this.program!.waitForLine(/^produced \d+$/);
    await Deno.writeTextFile(this.stopFile, "");
    const produced = Number((await lastLine).split(" ")[1]);
    return await eventually(`all ${produced} records are accepted`, async (observe) => {
      const accepted = new Set((await this.events("accepted")).map(({ value }) => value));
      const missing = Array.from({ length: produced }, (_, i) => i).filter((i) => !accepted.has(i));
      observe(`${missing.length} are missing, such as ${missing.slice(0, 10)}`);
      return missing.length === 0 ? `${produced} records` : undefined;
    }, PROGRESS_TIMEOUT_MS);
  }

  /** Throws `CheckError` if a record was delivered after a successful commit. Returns a summary. */
  async requireNoRedelivery(): Promise<string> {
    const commits = (await this.events("committed")).toReversed();
    const firstCommit = new Map(commits.map(({ value, time }) => [value, time]));
    const deliveries = await this.events("delivered");
    const late = deliveries.filter(({ value, time }) =>
      time > (firstCommit.get(value) ?? Infinity)
    );
    requireTrue(late.length === 0, `${late.length} were, such as ${JSON.stringify(late[0])}`);
    return `${deliveries.length} deliveries, ${firstCommit.size} committed records`;
  }

  private async events(kind: string): Promise<WorkerEvent[]> {
    const lines = (await Deno.readTextFile(this.logPath)).matchAll(/^(\w+) (\d+) (\d+) (\d+)\n/gm);
    return Array.from(lines, ([, kind, ...numbers]) => {
      const [time, partition, value] = numbers.map(Number);
      return { kind, time, partition, value };
    }).filter((event) => event.kind === kind);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program?.kill();
  }
}

/** An idempotent producer, a compacted topic, and exactly-once processors in Java and with librdkafka. */
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { committedRecords } from "../../support/client/topic_contents.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { addTopics } from "../../support/topics.ts";
import { librdkafkaEnvironment } from "../clients/security.ts";
import { compatFile, PYTHON } from "../paths.ts";
import { requireSame, requireTrue } from "../report.ts";
import { PROCESSOR_KINDS } from "../transactions/kinds.ts";
import { PARTITIONS, Pipeline } from "../transactions/pipeline.ts";
import { type MixedCluster, WAIT_TIMEOUT_MS } from "./cluster.ts";

const COMPACTED = "compacted";
const KEY_CYCLE = 5;

/** It outlasts a failover, so that transactions stay open across it. */
const TRANSACTION_TIMEOUT_MS = 30_000;

const expectedKey = (number: number): string =>
  number % KEY_CYCLE === 0 ? `unique-${number}` : `repeated-${number % KEY_CYCLE}`;

export class Load implements AsyncDisposable {
  private readonly pipelines: readonly Pipeline[];
  private feeder: RunningProgram | null = null;
  /** The number of records that the feeder has sent to each partition. */
  private sent = 0;

  constructor(private readonly cluster: MixedCluster) {
    // Kafka 3 has neither transaction version 2 nor the consumer protocol of KIP-848.
    const version = cluster.layout.release?.startsWith("3.") ? 1 : 2;
    // A static member of librdkafka is fenced permanently if its short session expires during a failover.
    this.pipelines = PROCESSOR_KINDS[version].filter(({ name }) => name !== "kafkajs").map((kind) =>
      new Pipeline(
        {
          ...kind,
          count: 1,
          hasStatic: false,
          transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
          security: cluster.layout.loadSecurity,
        },
        version,
        0,
        () => cluster.bootstrap,
        cluster.directory,
      )
    );
  }

  async start(): Promise<void> {
    const { cluster, pipelines } = this;
    const topics = [
      { name: COMPACTED, configs: { "cleanup.policy": "compact", "segment.ms": "3000" } },
      ...pipelines.flatMap(({ input, output }) => [{ name: input }, { name: output }]),
    ];
    await cluster.withAdmin((admin) =>
      addTopics(admin, topics.map((topic) => ({ ...topic, partitions: PARTITIONS })))
    );
    const { isSecured, loadSecurity } = cluster.layout;
    if (isSecured) {
      const principal = `User:${loadSecurity?.sasl.user ?? "ANONYMOUS"}`;
      const resources = ["--topic", "*", "--group", "*", "--transactional-id", "*"];
      await cluster.command("acl", "add", principal, "read,write", ...resources);
    }
    await cluster.waitUntilInSync();
    const args = [cluster.bootstrap, String(PARTITIONS), COMPACTED];
    const inputs = pipelines.map(({ input }) => input);
    const command = [PYTHON, compatFile("in_place/feeder.py"), ...args, ...inputs];
    this.feeder = new RunningProgram("the feeder", command, {
      env: loadSecurity && librdkafkaEnvironment(loadSecurity),
      stdin: "piped",
      logPath: joinPath(cluster.directory, "feeder.log"),
      onLines: (lines) => this.sent += lines.length,
    });
    for (const pipeline of pipelines) pipeline.start();
    await this.waitForProgress();
  }

  /** Waits until each processor has committed a record that is not sent yet. */
  async waitForProgress(): Promise<void> {
    const { feeder, pipelines } = this;
    const target = (this.sent + 1) * PARTITIONS;
    await eventually(`the processors have committed ${target} records`, async (observe) => {
      if (feeder!.hasExited) throw feeder!.error("exited");
      for (const pipeline of pipelines) pipeline.throwIfFailed();
      const moved = await Promise.all(pipelines.map((pipeline) => pipeline.progress()));
      observe(moved.join(" and "));
      return moved.every((count) => count !== null && count >= target) || undefined;
    }, WAIT_TIMEOUT_MS);
  }

  /** Stops the load, and requires that each record was processed exactly once. Returns a summary. */
  async finish(): Promise<string> {
    const feeder = this.feeder!;
    if (!(await feeder.closeInput()).success) throw feeder.error("failed");
    const summaries: string[] = [];
    for (const pipeline of this.pipelines) {
      pipeline.sizes = Array(PARTITIONS).fill(this.sent);
      await pipeline.finish();
      const restarts = `${pipeline.counts.failures} restarts`;
      summaries.push(`${pipeline.name}: ${await pipeline.checkExactlyOnce()}, ${restarts}`);
    }
    return [...summaries, await this.checkCompacted()].join("; ");
  }

  private async checkCompacted(): Promise<string> {
    const records = await this.cluster.withAdmin((admin) => committedRecords(admin, COMPACTED));
    const numbers = Array.from({ length: this.sent }, (_, number) => number);
    const format = (entries: [string | null, unknown][]): string =>
      [...new Map(entries)].map((entry) => entry.join("=")).sort().join("\n");
    const expected = format(numbers.map((number) => [expectedKey(number), number]));
    for (let index = 0; index < PARTITIONS; index++) {
      const stored = records.filter(({ partition }) => partition === index);
      const name = `${COMPACTED}-${index}`;
      requireSame(format(stored.map(({ key, value }) => [key, value])), expected, name);
      const misplaced = stored.find(({ offset, value }) => String(offset) !== value);
      requireTrue(misplaced === undefined, `${name} has ${JSON.stringify(misplaced)}`);
      requireTrue(stored.length < this.sent, `${name} was never compacted`);
    }
    return `${records.length} of ${this.sent * PARTITIONS} records remain after compaction`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.feeder?.kill();
    for (const pipeline of this.pipelines) await pipeline[Symbol.asyncDispose]();
  }
}

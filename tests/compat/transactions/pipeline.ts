/**
 * The processors of one client between an input and an output topic. Restarts them until
 * all records are moved.
 */
import { committedOffsets, partitionName } from "../../../client/admin/group_offsets.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { mustRun } from "../../support/processes/run.ts";
import { kcatSecurityOptions } from "../clients/kcat.ts";
import { javaEnvironment, takhinClient } from "../clients/security.ts";
import { CheckError, requireTrue } from "../report.ts";
import { checkOutput } from "./output_checker.ts";
import type { ProcessorKind } from "./kinds.ts";
import { noCounts, Processor, type ProcessorCounts } from "./processor.ts";

export const PARTITIONS = 3;

/** The transaction timeout, and how long a processor stalls in order to exceed it. */
export const TRANSACTION_TIMEOUT_MS = 4_000;
const STALL_MS = 6_000;

/** Timeout for moving the remaining records. */
const FINISH_TIMEOUT_MS = 120_000;

/** The maximum number of consecutive times that a processor may exit without making progress. */
const FAILED_STARTS_MAX = 12;

const HEAP_MIB = 256;

export class Pipeline implements AsyncDisposable {
  readonly input: string;
  readonly output: string;
  readonly group: string;
  readonly counts: ProcessorCounts = noCounts();
  /** The record count of each input partition. A caller that does not use `fill` sets it before `finish`. */
  sizes: readonly number[];
  /** The processors that may be running, by slot, newest last. */
  private readonly processors: Processor[][];
  private readonly failedStarts: number[];
  private movedAtStart = 0;
  private finishing = false;
  private failure: Error | null = null;
  private started = 0;

  constructor(
    readonly kind: ProcessorKind,
    version: number,
    records: number,
    private readonly bootstrap: () => string,
    private readonly directory: string,
  ) {
    const name = `${kind.name}-${version}`;
    this.input = `${name}-input`;
    this.output = `${name}-output`;
    this.group = `${name}-movers`;
    this.sizes = Array.from(
      { length: PARTITIONS },
      (_, i) => Math.floor((records + i) / PARTITIONS),
    );
    this.processors = Array.from({ length: kind.count }, () => []);
    this.failedStarts = this.processors.map(() => 0);
  }

  get total(): number {
    return this.sizes.reduce((sum, size) => sum + size, 0);
  }

  get name(): string {
    return this.kind.name;
  }

  private get kcatConnection(): string[] {
    return ["-b", this.bootstrap(), ...kcatSecurityOptions(this.kind.security)];
  }

  /** Produces the input: consecutive numbers in each partition. */
  async fill(): Promise<void> {
    const path = joinPath(this.directory, `${this.input}.txt`);
    for (const [partition, size] of this.sizes.entries()) {
      await Deno.writeTextFile(path, Array.from({ length: size }, (_, i) => `${i}\n`).join(""));
      const target = [...this.kcatConnection, "-t", this.input, "-p", String(partition)];
      await mustRun(["kcat", "-P", ...target, "-X", "enable.idempotence=true", "-l", path]);
    }
    await Deno.remove(path);
  }

  start(): void {
    for (const slot of this.processors.keys()) this.startProcessor(slot);
  }

  private startProcessor(slot: number): void {
    const { kind, group, input, output } = this;
    const id = `${group}-${slot}`;
    const instance = kind.hasStatic && slot === 0 ? id : "-";
    const logPath = joinPath(this.directory, `${id}.log`);
    const target = [this.bootstrap(), group, input, output, id, instance];
    const { transactionTimeoutMs = TRANSACTION_TIMEOUT_MS } = kind;
    const command = [...kind.command, ...target, String(transactionTimeoutMs), kind.protocol];
    const processor = new Processor(
      `${id}, start ${++this.started}`,
      command,
      { logPath, env: kind.security && kind.environmentOf?.(kind.security) },
      this.counts,
      () => this.onExit(slot),
    );
    this.processors[slot].push(processor);
  }

  /** Replaces a processor that was fenced or failed, unless its duplicate is still running. */
  private onExit(slot: number): void {
    try {
      for (const processor of this.processors[slot]) processor.throwIfFailed();
      this.processors[slot] = this.processors[slot].filter(({ hasExited }) => !hasExited);
      if (this.finishing || this.failure !== null || this.processors[slot].length > 0) return;
      this.failedStarts[slot] = this.counts.moved > this.movedAtStart
        ? 0
        : this.failedStarts[slot] + 1;
      this.movedAtStart = this.counts.moved;
      if (this.failedStarts[slot] > FAILED_STARTS_MAX) {
        throw new CheckError(`the movers of ${this.group} fail repeatedly; see ${this.directory}`);
      }
      this.startProcessor(slot);
    } catch (error) {
      this.failure ??= error as Error;
    }
  }

  /** Throws the first failure, if any. */
  throwIfFailed(): void {
    if (this.failure !== null) throw this.failure;
  }

  private newest(slot: number): Processor | undefined {
    return this.processors[slot % this.processors.length].at(-1);
  }

  /** Kills a processor. `onExit` starts its replacement. */
  async killOne(slot: number): Promise<void> {
    await this.newest(slot)?.kill();
  }

  /** Starts a second processor with the same transactional ID, which fences the first. */
  startDuplicate(slot: number): void {
    this.startProcessor(slot % this.processors.length);
  }

  /** Makes a processor leave its transaction open until the coordinator aborts it. */
  async stall(slot: number): Promise<void> {
    await this.newest(slot)?.stall(STALL_MS);
  }

  /**
   * Returns the number of moved records according to the committed offsets, or null if they are
   * unavailable.
   */
  async progress(): Promise<number | null> {
    using client = takhinClient(this.bootstrap(), this.kind.security);
    try {
      const committed = await committedOffsets(client, this.group);
      return [...committed.values()].reduce((sum, { offset }) => sum + offset, 0);
    } catch {
      return null; // The broker is down, or has no coordinator yet.
    }
  }

  /** Waits until all records are moved, then stops the processors. */
  async finish(): Promise<void> {
    let moved = -1;
    await eventually(`${this.group} have moved ${this.total} records`, async (observe) => {
      this.throwIfFailed();
      moved = await this.progress() ?? moved;
      observe(String(moved));
      return moved >= this.total ? true : undefined;
    }, FINISH_TIMEOUT_MS);
    this.finishing = true;
    for (const processor of this.processors.flat()) await processor.leave();
    this.throwIfFailed();
  }

  /** Checks with each reader that the committed output equals the input. Returns a summary. */
  async checkExactlyOnce(): Promise<string> {
    const path = joinPath(this.directory, `${this.output}.txt`);
    const reader = [...javaCommand(HEAP_MIB, "error"), "CommittedReader"];
    const env = this.kind.security && javaEnvironment(this.kind.security);
    await mustRun([...reader, this.bootstrap(), this.output, String(PARTITIONS), path], { env });
    const lines = (await Deno.readTextFile(path)).split("\n").slice(0, -1);
    const { records, transactions } = checkOutput(lines, this.sizes);
    const kcat = await this.readWithKcat("read_committed");
    checkOutput(kcat, this.sizes);
    const all = (await this.readWithKcat("read_uncommitted")).length;
    await this.requireOffsets();
    await Deno.remove(path);
    return `${records} records in ${transactions} transactions, ${all - records} aborted records`;
  }

  private async readWithKcat(isolation: string): Promise<string[]> {
    const from = [...this.kcatConnection, "-t", this.output, "-o", "beginning"];
    const options = ["-X", `isolation.level=${isolation}`, "-f", "%p %s\n"];
    const output = await mustRun(["kcat", "-C", "-q", "-e", ...from, ...options]);
    return new TextDecoder().decode(output).split("\n").slice(0, -1);
  }

  /** Checks that the committed offsets equal the input's end offsets. */
  private async requireOffsets(): Promise<void> {
    using client = takhinClient(this.bootstrap(), this.kind.security);
    const committed = await committedOffsets(client, this.group);
    for (const [partition, size] of this.sizes.entries()) {
      const found = committed.get(partitionName(this.input, partition))?.offset;
      requireTrue(
        found === size,
        `partition ${partition} has committed offset ${found}, expected ${size}`,
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.finishing = true;
    for (const processor of this.processors.flat()) await processor.kill();
  }
}

/** A failover, which never contacts the source. Each topic is promoted as soon as its abort markers are replicated. */
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  filterTopics,
  type Finding,
  findingsOf,
  poll,
  readLeaders,
  selectTopics,
  timeout,
  type Topics,
  transition,
  unstableTopics,
} from "./cutover.ts";
import { isClusterError, readLayout } from "./logs/layout.ts";
import { isUnpromoted, type PromotionOptions } from "./planned_promotion.ts";
import { leaderReports, readMirrorReports } from "./reports.ts";
import { readVersions } from "./schemas.ts";

/** A forced seal cannot be undone, so the brokers get this long even if the timeout is shorter. */
const TIMEOUT_MS_MIN = 10_000;

export class ForcedPromotion {
  /** By topic. An unknown value is absent. */
  readonly lags = new Map<string, number>();
  readonly abortedTransactions = new Map<string, number>();
  private readonly rejected: Finding[] = [];

  constructor(private readonly client: ClusterClient, private readonly options: PromotionOptions) {}

  /** Returns the blockers. */
  async run(selected: Topics): Promise<Finding[]> {
    const { client, options } = this;
    const pending = filterTopics(selected, isUnpromoted);
    await client.withRetries(() => this.readLags(pending));
    if (options.isDryRun) {
      return (await client.withRetries(() => readLeaders(client, pending))).unsettled;
    }
    const isTimedOut = timeout(client, Math.max(options.timeoutMs, TIMEOUT_MS_MIN));
    const isOver = () => this.rejected.length > 0 || isTimedOut();
    const waiting = await poll(client, isOver, () => this.advance([...pending.keys()]));
    return this.rejected.length > 0 ? this.rejected : waiting;
  }

  private async readLags(topics: Topics): Promise<void> {
    const reports = leaderReports(await readMirrorReports(this.client));
    for (const [name, { leaders }] of await readLayout(this.client, [...topics.keys()])) {
      const lag = leaders.reduce((sum, _, partition) => {
        const report = reports.get(name)?.get(partition);
        if (report?.sourceEndOffset == null) return NaN;
        const copiedTo = report.logEndOffset - report.abortedTransactions;
        return sum + Math.max(0, report.sourceEndOffset - copiedTo);
      }, 0);
      // The offsets of a failed topic no longer correspond to the source's.
      if (!Number.isNaN(lag) && topics.get(name)!.state !== "failed") this.lags.set(name, lag);
    }
  }

  private async advance(names: readonly string[]): Promise<Finding[]> {
    const { client } = this;
    const { topics, unknown } = await selectTopics(client, names);
    const pending = filterTopics(topics, isUnpromoted);
    const unsealed = filterTopics(pending, ({ isForced }) => !isForced);
    const seal = await transition(client, unsealed, () => ({ kind: "seal", isForced: true }));
    const sealed = filterTopics(
      new Map([...pending, ...seal.topics]),
      (topic) => topic.isForced && isUnpromoted(topic),
    );
    const leaders = await readLeaders(client, sealed);
    const waiting = unstableTopics(sealed, leaders);
    const reasons = new Map(waiting.map(({ resource, message }) => [resource, message]));
    let highestSchemaId = 0;
    try {
      const versions = leaders.settled.has(SCHEMAS_TOPIC) ? await readVersions(client) : [];
      highestSchemaId = versions.reduce((highest, { id }) => Math.max(highest, id), 0);
    } catch (error) {
      if (!isClusterError(error)) throw error;
      reasons.set(SCHEMAS_TOPIC, `cannot read its schema IDs: ${error.message}`);
    }
    const ready = filterTopics(sealed, (_, name) => !reasons.has(name));
    for (const name of ready.keys()) {
      const counts = leaders.settled.get(name)!.map((each) => each.abortedTransactions);
      this.abortedTransactions.set(name, counts.reduce((sum, count) => sum + count, 0));
    }
    const promoted = await transition(client, ready, (name) => ({
      kind: "promote",
      endOffsets: leaders.settled.get(name)!.map(({ logEndOffset }) => logEndOffset),
      ...name === SCHEMAS_TOPIC && { highestSchemaId },
    }));
    this.rejected.push(...unknown, ...seal.findings, ...promoted.findings);
    if (reasons.size > 0) {
      this.options.onWait?.(findingsOf(sealed, (_, name) => reasons.get(name) ?? null));
    }
    return findingsOf(
      filterTopics(new Map([...pending, ...promoted.topics]), isUnpromoted),
      (_, name) => `${reasons.get(name) ?? "its state changed concurrently"}; rerun the command`,
    );
  }
}

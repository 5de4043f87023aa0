/** Follows the change topics as a `read_committed` consumer, and compares them with the source's journal. */
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import type { PostgresConnection } from "../../../connect/connectors/postgres/connection.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { readCommitted } from "../../support/committed_records.ts";
import type { ReadRecord } from "../../support/records.ts";
import { sleep } from "../../support/sleep.ts";
import { MARKERS, type TableName, TABLES } from "./source_writes.ts";

/** A sink can carry a TOAST value over to a new primary key only within one partition. */
export const PARTITIONS: Readonly<Record<TableName, number>> = { accounts: 3, documents: 1 };

export const topicOf = (table: TableName): string => `shop.public.${table}`;

const POLL_MS = 100;
const TOMBSTONE = "tombstone";

interface JournalEntry {
  readonly position: string;
  /** The table and the primary key. */
  readonly key: string;
  /** `c VERSION`, `u VERSION` or `d`. */
  readonly change: string;
}

export interface EventCounts {
  streamed: number;
  snapshotRows: number;
  /** The rows that were read again because a snapshot was interrupted. */
  repeatedSnapshotRows: number;
}

const decoder = new TextDecoder();
const payloadOf = (base64: string) =>
  JSON.parse(decoder.decode(Uint8Array.fromBase64(base64))).payload;
const isSnapshotRow = (event: string) => event.startsWith("r ");
const versionOf = (event?: string) => event?.split(" ")[1];

/**
 * The streamed events must be the end of the key's history, with every change after `streamedAfter`. A snapshot
 * row must have the version that precedes the next streamed event.
 */
function checkKey(key: string, events: string[], history: JournalEntry[], streamedAfter: number) {
  const expected = history.flatMap(({ position, change }) =>
    (change === "d" ? [change, TOMBSTONE] : [change]).map((event) => ({ position, event }))
  );
  const streamed = events.filter((event) => !isSnapshotRow(event));
  let next = Math.max(0, expected.length - streamed.length);
  const suffix = expected.slice(next).map(({ event }) => event);
  assertEquals(streamed, suffix, `the events of ${key} differ from its changes`);
  const omitted = expected[next - 1];
  assert(Number(omitted?.position ?? 0) <= streamedAfter, `${key} lacks ${omitted?.event}`);
  for (const event of events) {
    if (!isSnapshotRow(event)) next++;
    else assertEquals(versionOf(event), versionOf(expected[next - 1]?.event), `snapshot of ${key}`);
  }
}

export class ChangeReader implements AsyncDisposable {
  /** By table and primary key, in the journal's notation. A snapshot row is `r VERSION`. */
  private readonly events = new Map<string, string[]>();
  private readonly readers: Promise<void>[];
  private failure: unknown = null;
  private isStopped = false;

  constructor(private readonly client: ClusterClient) {
    this.readers = TABLES.flatMap((table) =>
      Array.from(
        { length: PARTITIONS[table] },
        (_, index) => this.follow(table, index).catch((error) => void (this.failure ??= error)),
      )
    );
  }

  untilFirstEvent(): Promise<void> {
    return this.until(() => this.events.size > 0, "the first event");
  }

  /** Waits until every marker row has an event with a later version. */
  untilMarked(version: string): Promise<void> {
    const keys = TABLES.flatMap((table) =>
      Array.from({ length: MARKERS }, (_, index) => `${table} ${-1 - index}`)
    );
    const isMarked = (key: string) =>
      Number(versionOf(this.events.get(key)?.at(-1))) > Number(version);
    return this.until(() => keys.every(isMarked), "the markers in the topics");
  }

  /** `streamedAfter` is a journal position that was taken after the first snapshot had started. */
  async check(source: PostgresConnection, streamedAfter: number): Promise<EventCounts> {
    const { rows } = await source.query<JournalEntry>(
      "SELECT position, name || ' ' || id AS key, change FROM journal ORDER BY position",
    );
    const histories = Map.groupBy(rows, ({ key }) => key);
    const counts = { streamed: 0, snapshotRows: 0, repeatedSnapshotRows: 0 };
    for (const key of new Set([...histories.keys(), ...this.events.keys()])) {
      const events = this.events.get(key) ?? [];
      checkKey(key, events, histories.get(key) ?? [], streamedAfter);
      const snapshotRows = events.filter(isSnapshotRow).length;
      counts.streamed += events.length - snapshotRows;
      counts.snapshotRows += snapshotRows;
      counts.repeatedSnapshotRows += Math.max(0, snapshotRows - 1);
    }
    return counts;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isStopped = true;
    this.client.close();
    await Promise.all(this.readers);
  }

  private until(condition: () => boolean, what: string): Promise<void> {
    return waitUntil(() => {
      if (this.failure !== null) throw this.failure;
      return condition();
    }, what);
  }

  private async follow(table: TableName, partition: number): Promise<void> {
    for (let offset = 0; !this.isStopped; await sleep(POLL_MS)) {
      try {
        const { records } = await readCommitted(this.client, topicOf(table), partition, offset);
        for (const record of records) this.add(table, record);
        offset = (records.at(-1)?.offset ?? offset - 1) + 1;
      } catch (error) {
        if (!isRetriableError(error)) throw error;
      }
    }
  }

  private add(table: TableName, record: ReadRecord): void {
    const key = `${table} ${payloadOf(record.key!).id}`;
    const { op, after } = record.value === null ? { op: TOMBSTONE } : payloadOf(record.value);
    if (!this.events.has(key)) this.events.set(key, []);
    this.events.get(key)!.push(after ? `${op} ${after.version}` : op);
  }
}

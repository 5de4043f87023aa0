/** Builds Debezium's events, and collects them for the next batch. */
import type { Clock } from "../../../../../lib/async/clock.ts";
import { ALL_PARTITIONS } from "../../../../data/all_partitions.ts";
import type { ConnectRecord, Header } from "../../../../data/record.ts";
import { STRING } from "../../../../data/schema.ts";
import { SNAPSHOT_START } from "../../../../data/snapshot_start.ts";
import { Struct } from "../../../../data/value.ts";
import { FOLLOWS_HEADER, SNAPSHOT_HEADER } from "../../snapshot_marker.ts";
import type { Operation } from "../config/keys.ts";
import type { SourceConfig, TableName } from "../config/source_config.ts";
import { type BinaryFormat, binaryFormat } from "../types/type_mapping.ts";
import {
  HEARTBEAT_KEY,
  HEARTBEAT_VALUE,
  MESSAGE_KEY,
  messageSchemas,
  type SnapshotMarker,
  SOURCE,
} from "./schemas.ts";
import type { TableFormat, Tuple } from "./table_format.ts";
import { heartbeatTopic, messageTopic, transactionTopic } from "./topics.ts";
import type { KeyAndValue, TransactionMetadata } from "./transaction_metadata.ts";

/** The release whose events are reproduced. Consumers read it from `source.version`. */
const DEBEZIUM_VERSION = "3.7.1.Final";
const NO_TABLE: TableName = { schema: "", name: "" };
const NO_HEADERS: readonly Header[] = [];
const FOLLOWS: Header = { key: FOLLOWS_HEADER, schema: STRING, value: "migrations" };

/** Unix time in each of Debezium's units. */
export interface EventTime {
  readonly ms: bigint;
  readonly us: bigint;
  readonly ns: bigint;
}

export function eventTime(micros: bigint): EventTime {
  return { ms: micros / 1000n, us: micros, ns: micros * 1000n };
}

export function currentTime(clock: Clock): EventTime {
  return eventTime(BigInt(Math.floor(clock.now())) * 1000n);
}

/** What the events of one transaction or snapshot have in common. */
export interface EventOrigin {
  readonly time: EventTime;
  readonly xid: bigint | null;
  readonly lastCommitLsn: bigint | null;
  /** The replication origin, if the transaction came from another server. */
  readonly upstream: { readonly name: string; readonly originLsn: bigint } | null;
  /** Null unless `provide.transaction.metadata` is set. */
  readonly metadata: TransactionMetadata | null;
}

interface Change {
  readonly table: TableFormat;
  readonly origin: EventOrigin;
  readonly lsn: bigint;
}

function contextHeaders(config: SourceConfig): readonly Header[] {
  if (!config["extended.headers.enabled"]) return NO_HEADERS;
  const values = {
    connectorLogicalName: config["topic.prefix"],
    taskId: "0",
    connectorName: "postgresql",
    runId: crypto.randomUUID(),
  };
  return Object.entries(values)
    .map(([name, value]) => ({ key: `__debezium.context.${name}`, schema: STRING, value }));
}

/** Compares the text, in which equal values of one column are identical. */
function differ(columns: TableFormat["keyColumns"], a: Tuple, b: Tuple): boolean {
  return columns.some(({ definition: { index } }) => a[index] !== b[index]);
}

export class EventWriter {
  private records: ConnectRecord[] = [];
  /** The clock is read once per batch. */
  private now: EventTime | null = null;
  private readonly headers: readonly Header[];
  private readonly tableHeaders = new WeakMap<TableFormat, readonly Header[]>();
  private readonly binary: BinaryFormat;
  private readonly messageSchemas: ReturnType<typeof messageSchemas>;

  constructor(private readonly config: SourceConfig, private readonly clock: Clock) {
    this.headers = contextHeaders(config).concat(config["follow.migrations"] ? [FOLLOWS] : []);
    this.binary = binaryFormat(config["binary.handling.mode"]);
    this.messageSchemas = messageSchemas(this.binary.schema);
  }

  get count(): number {
    return this.records.length;
  }

  take(): ConnectRecord[] {
    const { records } = this;
    this.records = [];
    this.now = null;
    return records;
  }

  /** Drops the records that were added since there were `count`. */
  truncateTo(count: number): void {
    this.records.length = count;
  }

  /** Returns an event's `source` field. The snapshot marker of a change is left to its default. */
  source(
    table: TableName,
    origin: EventOrigin,
    lsn: bigint,
    marker: SnapshotMarker | null,
  ): Struct {
    const { time, lastCommitLsn, upstream } = origin;
    return new Struct(SOURCE, [
      DEBEZIUM_VERSION,
      "postgresql",
      this.config["topic.prefix"],
      time.ms,
      marker,
      this.config["database.dbname"],
      lastCommitLsn === null ? `[null,"${lsn}"]` : `["${lastCommitLsn}","${lsn}"]`,
      time.us,
      time.ns,
      table.schema,
      table.name,
      origin.xid,
      lsn,
      null,
      upstream && upstream.name,
      upstream && upstream.originLsn,
    ]);
  }

  /** Returns the headers for the rows that follow. The event has a key because a compacted topic requires one. */
  replaceTable(
    table: TableFormat,
    source: Struct,
    snapshotId: string,
    hasRows: boolean,
  ): readonly Header[] {
    const { ms, us, ns } = this.time();
    const headers = [...this.headersOf(table), {
      key: SNAPSHOT_HEADER,
      schema: STRING,
      value: snapshotId,
    }];
    const key = table.keySchema &&
      new Struct(table.keySchema, table.keyColumns.map(({ absent }) => absent));
    const value = new Struct(table.envelopeSchema, [null, null, source, null, "t", ms, us, ns]);
    this.add(
      table.topic,
      key,
      value,
      hasRows ? headers : [...headers, SNAPSHOT_START],
      ALL_PARTITIONS,
    );
    return headers;
  }

  snapshotRow(
    table: TableFormat,
    tuple: Tuple,
    source: Struct,
    headers: readonly Header[] = this.headersOf(table),
  ): void {
    const { ms, us, ns } = this.time();
    const values = [null, table.row(tuple), source, null, "r", ms, us, ns];
    this.add(table.topic, table.key(tuple), new Struct(table.envelopeSchema, values), headers);
  }

  insert(change: Change, after: Tuple): void {
    this.event(change, "c", null, after, this.headersOf(change.table));
  }

  delete(change: Change, before: Tuple): void {
    this.event(change, "d", before, null, this.headers);
  }

  truncate(change: Change): void {
    this.event(change, "t", null, null, this.headers);
  }

  /** A change of the key becomes a delete and an insert, so that compaction removes the old key. */
  update(change: Change, before: Tuple | null, after: Tuple, isKeyOnly: boolean): void {
    const { table } = change;
    const mayBeUnchanged = before !== null && !isKeyOnly &&
      this.config["skip.messages.without.change"];
    if (before === null || !differ(table.keyColumns, before, after)) {
      if (mayBeUnchanged && !differ(table.valueColumns, before, after)) return;
      return this.event(change, "u", before, after, this.headersOf(table));
    }
    const headers = (
      key: string,
      tuple: Tuple,
    ) => [{ key, schema: table.keySchema, value: table.key(tuple) }, ...this.headersOf(table)];
    this.event(change, "d", before, null, headers("__debezium.newkey", after));
    this.event(change, "c", null, after, headers("__debezium.oldkey", before));
  }

  /** Writes only the delete of an update that changes the key, without the header that announces a create. */
  deleteOldKey(change: Change, before: Tuple | null, after: Tuple): void {
    if (before !== null && differ(change.table.keyColumns, before, after)) {
      this.delete(change, before);
    }
  }

  message(origin: EventOrigin, lsn: bigint, prefix: string, content: Uint8Array): void {
    const { block, value } = this.messageSchemas;
    const values = [
      "m",
      this.time().ms,
      this.source(NO_TABLE, origin, lsn, null),
      origin.metadata?.next("LOGICAL_DECODING_MESSAGE", lsn) ?? null,
      new Struct(block, [prefix, this.binary.format(content)]),
    ];
    const key = new Struct(MESSAGE_KEY, [prefix]);
    this.add(messageTopic(this.config), key, new Struct(value, values), NO_HEADERS);
  }

  transactionBoundary({ key, value }: KeyAndValue): void {
    this.add(transactionTopic(this.config), key, value, NO_HEADERS);
  }

  heartbeat(): void {
    const key = new Struct(HEARTBEAT_KEY, [this.config["topic.prefix"]]);
    const value = new Struct(HEARTBEAT_VALUE, [this.time().ms]);
    this.add(heartbeatTopic(this.config), key, value, NO_HEADERS);
  }

  private event(
    { table, origin, lsn }: Change,
    op: Operation,
    before: Tuple | null,
    after: Tuple | null,
    headers: readonly Header[],
  ): void {
    if (this.config["skipped.operations"].has(op)) return;
    const { ms, us, ns } = this.time();
    const source = this.source(table, origin, lsn, null);
    const transaction = origin.metadata && origin.metadata.next(table.qualifiedName, lsn);
    const values = [
      before && table.row(before),
      after && table.row(after),
      source,
      transaction,
      op,
      ms,
      us,
      ns,
    ];
    const tuple = after ?? before;
    const key = tuple && table.key(tuple);
    this.add(table.topic, key, new Struct(table.envelopeSchema, values), headers);
    if (op === "d" && this.config["tombstones.on.delete"]) {
      const deleteEvent = this.records.at(-1)!;
      this.records.push({ ...deleteEvent, valueSchema: null, value: null, deleteEvent });
    }
  }

  private headersOf(table: TableFormat): readonly Header[] {
    if (table.headers.length === 0) return this.headers;
    if (!this.tableHeaders.has(table)) {
      this.tableHeaders.set(table, [...this.headers, ...table.headers]);
    }
    return this.tableHeaders.get(table)!;
  }

  private time(): EventTime {
    return this.now ??= currentTime(this.clock);
  }

  private add(
    topic: string,
    key: Struct | null,
    value: Struct | null,
    headers: readonly Header[],
    partition: number | null = null,
  ): void {
    this.records.push({
      topic,
      partition,
      keySchema: key && key.schema,
      key,
      valueSchema: value && value.schema,
      value,
      timestamp: null,
      headers,
      origin: null,
    });
  }
}

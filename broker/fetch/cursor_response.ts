/** Encodes a Fetch response from the connection's previous one, and the entries that differ. */
import { encode } from "../../protocol/codec/codec.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  FetchResponseHead,
  FetchResponsePartition,
  FetchResponseTail,
} from "../../protocol/fetch_parts.ts";
import { FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { NodeEndpoint } from "../handlers/shared/leader_hints.ts";
import { EncodedBody } from "../network/response.ts";
import type { PartitionData } from "./fetch_partition.ts";
import { TOPIC_IDS_VERSION } from "./fetch_sessions.ts";

export const FLEXIBLE_VERSION = parseVersions(FetchResponse.flexible).min;
const ERROR_CODE_VERSION = parseVersions(FetchResponse.fields.errorCode.versions).min;

/** The most that a retained response may take per partition. Only lists of aborted transactions exceed it. */
const BYTES_PER_ENTRY_MAX = 512;

const SUCCESSFUL_HEAD = {};

export interface ResponseEntry {
  readonly topic: string | null;
  readonly topicId: string;
  /** Null to repeat the entry of the previous response, which must have neither records nor an error. */
  data: PartitionData | null;
  /** The range of the entry in the last response. */
  responseAt: number;
  responseBytes: number;
}

export class CursorResponse extends EncodedBody {
  writer = new Writer();
  private previous = new Writer();
  private entryCount = 0;
  private errorCodes: number[] = [];

  constructor(private readonly version: number) {
    super();
  }

  get isOversized(): boolean {
    return this.writer.pos > this.entryCount * BYTES_PER_ENTRY_MAX;
  }

  /** Consecutive partitions of a topic share one topic entry. */
  encode(entries: readonly ResponseEntry[], nodeEndpoints: readonly NodeEndpoint[]): void {
    const { previous: writer, version } = this;
    this.previous = this.writer;
    this.writer = writer;
    writer.reset();
    this.entryCount = entries.length;
    this.errorCodes = [];
    encode(FetchResponseHead, version, SUCCESSFUL_HEAD, writer);
    let topics = 0;
    for (let from = 0; from < entries.length; from = topicEnd(entries, from)) topics++;
    this.writeCount(topics);
    for (let from = 0; from < entries.length;) {
      const to = topics === 1 ? entries.length : topicEnd(entries, from);
      this.writeTopic(entries, from, to);
      from = to;
    }
    encode(FetchResponseTail, version, { nodeEndpoints }, writer);
  }

  /** For a response that is not sent. The next one can still copy its entries. */
  dropRecords(): void {
    this.writer.slots = [];
  }

  countErrorCodes(count: (code: number, times: number) => void): void {
    const codes = this.entryCount + (this.version >= ERROR_CODE_VERSION ? 1 : 0);
    count(ErrorCode.NONE, codes - this.errorCodes.length);
    for (const code of this.errorCodes) count(code, 1);
  }

  private writeCount(count: number): void {
    if (this.version >= FLEXIBLE_VERSION) this.writer.uvarint(count + 1);
    else this.writer.int32(count);
  }

  private writeTopic(entries: readonly ResponseEntry[], from: number, to: number): void {
    const { writer, version } = this;
    const { topic, topicId } = entries[from];
    if (version >= TOPIC_IDS_VERSION) writer.uuid(topicId);
    else if (version >= FLEXIBLE_VERSION) writer.compactString(topic, "topic");
    else writer.string(topic, "topic");
    this.writeCount(to - from);
    for (let i = from; i < to;) {
      if (entries[i].data === null) i = this.copyEntries(entries, i, to);
      else this.writeEntry(entries[i++]);
    }
    if (version >= FLEXIBLE_VERSION) writer.uvarint(0);
  }

  /** Copies the repeated entries that were also adjacent in the previous response, and returns the next index. */
  private copyEntries(entries: readonly ResponseEntry[], from: number, to: number): number {
    const start = entries[from].responseAt;
    const shift = this.writer.pos - start;
    let end = start;
    let i = from;
    for (; i < to; i++) {
      const entry = entries[i];
      if (entry.data !== null || entry.responseAt !== end) break;
      entry.responseAt += shift;
      end += entry.responseBytes;
    }
    this.writer.range(this.previous.bytes, start, end);
    return i;
  }

  private writeEntry(entry: ResponseEntry): void {
    const { writer } = this;
    const data = entry.data!;
    entry.data = null;
    entry.responseAt = writer.pos;
    encode(FetchResponsePartition, this.version, data, writer);
    entry.responseBytes = writer.pos - entry.responseAt;
    if (data.errorCode) this.errorCodes.push(data.errorCode);
  }
}

function topicEnd(entries: readonly ResponseEntry[], from: number): number {
  const { topic } = entries[from];
  let to = from + 1;
  while (to < entries.length && entries[to].topic === topic) to++;
  return to;
}

/** Stores the ledger as source offsets, so that it is committed together with the position. */
import { deflateSync, inflateSync } from "node:zlib";
import type { JsonObject, SourceOffset } from "../../../../data/record.ts";
import { TASK_STATE_KEY } from "../../../../data/task_state.ts";
import type { SourceTaskContext } from "../../../../plugins/plugin.ts";

/** A chunk of Base64 fits in one record. */
const CHUNK_LENGTH_MAX = 64 * 1024;

export class LedgerStore {
  private chunks: string[] = [];
  private json: string | null = null;
  /** It has a separate partition, because it changes with each check. */
  horizon: number | null;

  constructor(private readonly topicPrefix: string, context: Pick<SourceTaskContext, "offset">) {
    const xid = context.offset(this.partition("horizon"))?.xid;
    this.horizon = xid === undefined ? null : Number(xid);
    for (;;) {
      const chunk = context.offset(this.partition(this.chunks.length))?.zlib;
      if (typeof chunk !== "string") break;
      this.chunks.push(chunk);
    }
  }

  read(): string | null {
    if (this.chunks.length === 0) return null;
    return this.json ??= inflateSync(Uint8Array.fromBase64(this.chunks.join(""))).toString();
  }

  /** Returns the offsets of the chunks that changed. They must be committed in one batch. */
  write(json: string): SourceOffset[] {
    if (json === this.json) return [];
    this.json = json;
    const text = deflateSync(json, { level: 3 }).toString("base64");
    const previous = this.chunks;
    this.chunks = [];
    for (let start = 0; start < text.length; start += CHUNK_LENGTH_MAX) {
      this.chunks.push(text.slice(start, start + CHUNK_LENGTH_MAX));
    }
    const offsets: SourceOffset[] = [];
    for (let i = 0; i < Math.max(previous.length, this.chunks.length); i++) {
      if (previous[i] === this.chunks[i]) continue;
      const offset = i < this.chunks.length ? { zlib: this.chunks[i] } : null;
      offsets.push({ partition: this.partition(i), offset });
    }
    return offsets;
  }

  writeHorizon(xid: number | null): SourceOffset[] {
    if (xid === this.horizon) return [];
    this.horizon = xid;
    return [{ partition: this.partition("horizon"), offset: { xid } }];
  }

  private partition(chunk: number | "horizon"): JsonObject {
    return { server: this.topicPrefix, [TASK_STATE_KEY]: `tables-v1-${chunk}` };
  }
}

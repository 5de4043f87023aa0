/** Stores the ledger as source offsets, so that it is committed together with the position. */
import type { JsonObject, SourceOffset } from "../../../../data/record.ts";
import { TASK_STATE_KEY } from "../../../../data/task_state.ts";
import type { SourceTaskContext } from "../../../../plugins/plugin.ts";

/** Even with escapes, a chunk fits in one record. */
const CHUNK_LENGTH_MAX = 64 * 1024;

export class LedgerStore {
  private chunks: string[] = [];

  constructor(private readonly topicPrefix: string, context: Pick<SourceTaskContext, "offset">) {
    for (;;) {
      const chunk = context.offset(this.partition(this.chunks.length))?.json;
      if (typeof chunk !== "string") break;
      this.chunks.push(chunk);
    }
  }

  read(): string | null {
    return this.chunks.join("") || null;
  }

  /** Returns the offsets of the chunks that changed. They must be committed in one batch. */
  write(json: string): SourceOffset[] {
    const previous = this.chunks;
    this.chunks = [];
    for (let start = 0; start < json.length; start += CHUNK_LENGTH_MAX) {
      this.chunks.push(json.slice(start, start + CHUNK_LENGTH_MAX));
    }
    const offsets: SourceOffset[] = [];
    for (let i = 0; i < Math.max(previous.length, this.chunks.length); i++) {
      if (previous[i] === this.chunks[i]) continue;
      const offset = i < this.chunks.length ? { json: this.chunks[i] } : null;
      offsets.push({ partition: this.partition(i), offset });
    }
    return offsets;
  }

  private partition(chunk: number): JsonObject {
    return { server: this.topicPrefix, [TASK_STATE_KEY]: `tables-v1-${chunk}` };
  }
}

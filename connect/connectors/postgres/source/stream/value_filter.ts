/**
 * Discards unneeded values as they arrive from the socket, so that their size does not matter. Each
 * becomes an unchanged TOAST value, and the message stays valid pgoutput.
 */
import { Buffer } from "node:buffer";
import { TaskProblemError } from "../../../../data/task_problem.ts";
import { type Assembly, readBytes } from "../../copy_splitter.ts";
import type { CopyFilter } from "../../copy_stream.ts";
import { qualifiedName } from "../config/source_config.ts";
import { oversizedRowProblem, ROW_BYTES_MAX } from "../row_limit.ts";
import { MessageReader, truncated } from "./pgoutput.ts";
import type { Projection } from "./projection.ts";

/** The position of pgoutput's tag, after the header of XLogData. A keepalive is shorter. */
const TAG_AT = 25;
const RELATION = "R".charCodeAt(0);
const TEXT = "t".charCodeAt(0);
const UNCHANGED = "u".charCodeAt(0);
/** The rest of a longer prefix is read together with the content. */
const PREFIX_BYTES_MAX = 4096;

/** A message in transit, and the parts of it that are retained. */
class PartialMessage {
  readonly parts: Buffer[] = [];

  constructor(public remaining: number) {}

  *keep(length: number): Assembly<Buffer> {
    this.consume(length);
    const bytes = yield* readBytes(length);
    this.parts.push(bytes);
    return bytes;
  }

  *skip(length: number): Assembly {
    this.consume(length);
    yield length;
  }

  private consume(length: number): void {
    if (length > this.remaining) throw truncated();
    this.remaining -= length;
  }
}

export class ValueFilter implements CopyFilter {
  /** The filter runs ahead of the stream's reader, so they cannot share a projection. */
  constructor(private readonly projection: Projection) {}

  observe(message: Buffer): void {
    if (message[TAG_AT] !== RELATION) return;
    new MessageReader(message, this.projection).read(0, message.length);
  }

  *assemble(length: number): Assembly<readonly Buffer[]> {
    const message = new PartialMessage(length);
    const header = yield* message.keep(Math.min(length, TAG_AT + 1));
    const tag = header.toString("latin1", TAG_AT);
    if (tag === "I" || tag === "U" || tag === "D") yield* this.change(message);
    if (tag === "M") yield* this.logicalMessage(message);
    yield* message.keep(message.remaining);
    if (tag === "R") this.observe(Buffer.concat(message.parts));
    return message.parts;
  }

  private *change(message: PartialMessage): Assembly {
    const table = this.projection.table((yield* message.keep(4)).readUInt32BE());
    let bytes = 0;
    let largest = { index: 0, length: 0 };
    while (message.remaining > 0) {
      const count = (yield* message.keep(3)).readUInt16BE(1);
      for (let index = 0; index < count; index++) {
        const format = yield* message.keep(1);
        if (format[0] !== TEXT) continue;
        const length = (yield* message.keep(4)).readUInt32BE();
        if (table === undefined || length > table.valueBytesMax[index]) {
          format[0] = UNCHANGED;
          message.parts.pop();
          yield* message.skip(length);
          continue;
        }
        bytes += length;
        if (length > largest.length) largest = { index, length };
        if (bytes > ROW_BYTES_MAX) {
          const column = table.relation.columns[largest.index].name;
          const row = { table: qualifiedName(table.relation), column, bytes };
          throw new TaskProblemError(oversizedRowProblem(this.projection.config!, row));
        }
        yield* message.keep(length);
      }
    }
  }

  private *logicalMessage(message: PartialMessage): Assembly {
    yield* message.keep(9);
    const prefixAt = message.parts.length;
    while ((yield* message.keep(1))[0] !== 0) {
      if (message.parts.length - prefixAt > PREFIX_BYTES_MAX) return;
    }
    const prefix = Buffer.concat(message.parts.slice(prefixAt, -1)).toString();
    const contentLength = yield* message.keep(4);
    if (!this.projection.includesMessage(prefix)) {
      contentLength.fill(0);
      yield* message.skip(message.remaining);
    } else if (message.remaining > ROW_BYTES_MAX) {
      throw new TaskProblemError({
        code: "message_too_large",
        table: null,
        cause: `A logical decoding message with the prefix ${prefix} has ${message.remaining} ` +
          `bytes, and the limit is ${ROW_BYTES_MAX}`,
        remedy: "Omit the prefix with message.prefix.exclude.list or message.prefix.include.list",
      });
    }
  }
}

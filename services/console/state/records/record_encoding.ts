/** Turns one record of a produce request into bytes. */
import type { NewContent, NewHeader, NewRecord, RecordPart } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { contentBytes, ContentError, requireWellFormed } from "../../records/content_bytes.ts";
import type { Masks } from "../../../records/masks.ts";
import { topicMasks } from "../../records/view_of.ts";
import { rejectIncomplete, rejectLossy, rejectMasks } from "../../records/write_back.ts";
import type { CallerContext } from "../caller_context.ts";
import { type Encoded, encodeWithSchema } from "./record_schemas.ts";
import {
  hasSameSchemaHeader,
  isSchemaHeader,
  preservesOrigins,
  type RawHeader,
  readSource,
  type Source,
} from "./record_source.ts";

export const PARTS: readonly RecordPart[] = ["key", "value"];

export interface EncodedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RawHeader[];
  readonly source: Source | null;
}

const encoder = new TextEncoder();

const isBinary = ({ encoding }: NewContent) => encoding === "hex" || encoding === "base64";

class RecordEncoder {
  private readonly masks: Masks;

  constructor(
    private readonly context: CallerContext,
    topic: string,
    private readonly input: NewRecord,
    private readonly source: Source | null,
    private readonly field: string,
  ) {
    this.masks = topicMasks(context.serviceHost, context.caller, topic);
  }

  async encode(): Promise<EncodedRecord> {
    const { input, source } = this;
    let headers = source?.record.headers ?? [];
    if (input.headers !== undefined) {
      const encoded: RawHeader[] = [];
      for (const [i, header] of input.headers.entries()) {
        encoded.push(await this.header(header, `headers.${i}`));
      }
      headers = encoded;
    }
    const bytes = { key: source?.record.key ?? null, value: source?.record.value ?? null };
    for (const part of PARTS) {
      const content = input[part];
      if (content === undefined) continue;
      const encoded = content && await this.withFieldPath(part, () => this.part(content, part));
      bytes[part] = encoded?.payload ?? null;
      // Edited bytes keep their schema header. After any other edit, it would describe the old data.
      if (content === null || !isBinary(content)) {
        headers = this.dropStaleSchemaHeaders(headers, part);
      }
      if (encoded?.header) {
        headers = [...headers, [encoder.encode(encoded.header[0]), encoded.header[1]]];
      }
    }
    if (source?.hasMasks) this.requireSameMasking(source, headers);
    return { ...bytes, headers, source };
  }

  private invalid(path: string, reason: string): ConsoleError {
    const field = `${this.field}.${path}`;
    return new ConsoleError(409, "INVALID_RECORD", `${field}: ${reason}.`, field);
  }

  /** Attributes a `ContentError` to a field of the request. */
  private async withFieldPath<T>(path: string, run: () => T | Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      throw error instanceof ContentError ? this.invalid(path, error.message) : error;
    }
  }

  private async part(content: NewContent, part: RecordPart): Promise<Encoded> {
    const isSchema = content.encoding === "schema";
    let { message } = content;
    const original = this.source?.record[part];
    if (original && !isBinary(content)) {
      const { decoded, rendered } = await this.source!.view();
      rejectIncomplete(content.data, rendered[part]!);
      // The result of this check would reveal something about bytes that are masked.
      if (!rendered[part]!.masked) {
        rejectLossy(content.data, original, isSchema ? decoded[part]?.json : undefined);
      }
      const { schema } = rendered[part]!;
      if (isSchema && schema?.id === content.schemaId) message ??= schema?.message;
    }
    if (!isBinary(content)) rejectMasks(content.data, this.masks);
    return await this.bytesOf({ ...content, message }, part);
  }

  private async bytesOf(content: NewContent, part: RecordPart): Promise<Encoded> {
    const { encoding = "text", data, message, schemaIdIn } = content;
    if (encoding === "schema") {
      requireWellFormed(data);
      return await encodeWithSchema(this.context.serviceHost, content, part);
    }
    if (message !== undefined || schemaIdIn !== undefined) {
      throw new ContentError('message and schemaIdIn require the encoding "schema"');
    }
    return { payload: contentBytes(data, encoding) };
  }

  private async header({ name, value, sourceIndex }: NewHeader, path: string): Promise<RawHeader> {
    const original = sourceIndex === undefined ? null : this.source?.record.headers[sourceIndex];
    if (original === undefined) {
      throw this.invalid(`${path}.sourceIndex`, `The source has no header ${sourceIndex}`);
    }
    if (name === undefined && value === undefined) return original!;
    const rendered = original && (await this.source!.view()).rendered.headers[sourceIndex!].value;
    const nameBytes = name === undefined
      ? original![0]
      : await this.withFieldPath(`${path}.name`, () => {
        requireWellFormed(name);
        if (original) rejectLossy(name, original[0]);
        if (value === undefined && rendered?.masked) {
          throw new ContentError("A header with a masked value cannot be renamed");
        }
        return encoder.encode(name);
      });
    if (value === undefined) return [nameBytes, original![1]];
    const valueBytes = value && await this.withFieldPath(`${path}.value`, async () => {
      if (!isBinary(value)) {
        if (rendered) rejectIncomplete(value.data, rendered);
        if (rendered && !rendered.masked) rejectLossy(value.data, original![1]!);
        rejectMasks(value.data, this.masks);
      }
      if (value.schemaIdIn === "header") {
        throw new ContentError("Only a key or value can have its schema ID in a header");
      }
      return (await this.bytesOf(value, "value")).payload;
    });
    return [nameBytes, valueBytes];
  }

  /** Drops schema headers copied from the source. One that the caller wrote is never dropped silently. */
  private dropStaleSchemaHeaders(
    headers: readonly RawHeader[],
    part: RecordPart,
  ): readonly RawHeader[] {
    const copied = new Set(this.source?.record.headers);
    const remaining = headers.filter((header) =>
      !(copied.has(header) && isSchemaHeader(header, part))
    );
    const conflicts = this.input[part]?.encoding === "schema" &&
      remaining.some((header) => header[1] !== null && isSchemaHeader(header, part));
    if (!conflicts) return remaining;
    throw this.invalid(
      "headers",
      `The header __${part}_schema_id would override the schema of the ${part}. Remove it, and ` +
        'set schemaIdIn to "header" if the schema ID belongs in a header',
    );
  }

  /** Headers decide how a record is decoded and masked, so editing them could unmask copied bytes. */
  private requireSameMasking(source: Source, headers: readonly RawHeader[]): void {
    const { input } = this;
    const copied = PARTS.filter((part) => input[part] === undefined && source.record[part]);
    const copiesHeader = input.headers?.some(({ value }) => value === undefined) ?? true;
    const isSame =
      copied.every((part) => hasSameSchemaHeader(source.record.headers, headers, part)) &&
      ((copied.length === 0 && !copiesHeader) || preservesOrigins(source, headers));
    if (isSame) return;
    throw this.invalid(
      "headers",
      "Field masking (takhin.mask.fields) depends on the headers that name the schema and the " +
        "original topic. Keep those headers unchanged",
    );
  }
}

/** `field` is the record's path in the request. Throws `ConsoleError` and `KafkaError`. */
export async function encodeRecord(
  context: CallerContext,
  topic: string,
  input: NewRecord,
  field: string,
): Promise<EncodedRecord> {
  const source = input.source
    ? await readSource(context, topic, input.source, `${field}.source`)
    : null;
  return await new RecordEncoder(context, topic, input, source, field).encode();
}

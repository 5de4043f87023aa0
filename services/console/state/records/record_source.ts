/** The stored record from which a new record copies the fields that were not edited. */
import { originTopics } from "../../../../client/dead_letters.ts";
import { schemaIdHeaderName } from "../../../../client/schema_registry/wire_format.ts";
import { bytesEqual } from "../../../../lib/bytes.ts";
import type { Record, RecordPart } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import type { DecodedRecord } from "../../../records/record_view.ts";
import type { StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { createRecordView, topicMasks } from "../../records/view_of.ts";
import type { CallerContext } from "../caller_context.ts";
import { withRegistry } from "./record_schemas.ts";
import { type RecordPosition, storedRecord } from "./stored_record.ts";

export type RawHeader = StoredRecord["headers"][number];

export interface Source {
  readonly record: StoredRecord;
  /** Whether any masking rule applies to the record for the caller. */
  readonly hasMasks: boolean;
  /** Decodes on first use, so that copying bytes does not depend on the schema registry. */
  view(): Promise<{ readonly decoded: DecodedRecord; readonly rendered: Record }>;
}

/** Requires permission to read the topic. Throws `ConsoleError` and `KafkaError`. */
export async function readSource(
  context: CallerContext,
  topic: string,
  position: RecordPosition,
  field: string,
): Promise<Source> {
  const record = await storedRecord(context, topic, position);
  if (record.control !== null) {
    const message = `${field}: A transaction marker cannot be produced again.`;
    throw new ConsoleError(409, "INVALID_RECORD", message, field);
  }
  const view = createRecordView(context.serviceHost, context.caller, topic);
  let viewed: ReturnType<Source["view"]> | undefined;
  return {
    record,
    hasMasks: !topicMasks(context.serviceHost, context.caller, topic).forRecord(record).isEmpty,
    view: () =>
      viewed ??= withRegistry(async () => {
        const decoded = await view.decode(record);
        return { decoded, rendered: view.renderDecoded(position.partition, decoded) };
      }),
  };
}

const names = new TextDecoder();

export function isSchemaHeader([name]: RawHeader, part: RecordPart): boolean {
  return names.decode(name) === schemaIdHeaderName(part === "key");
}

/** Whether both header lists identify the same schema for a key or value, or none. */
export function hasSameSchemaHeader(
  a: readonly RawHeader[],
  b: readonly RawHeader[],
  part: RecordPart,
): boolean {
  const [x, y] = [a, b].map((headers) =>
    headers.findLast((header) => isSchemaHeader(header, part))?.[1] ?? null
  );
  return x === null || y === null ? x === y : bytesEqual(x, y);
}

/** Whether a copy with these headers stays subject to the masking rules of a dead letter's origin. */
export function preservesOrigins({ record }: Source, headers: readonly RawHeader[]): boolean {
  const origins = new Set(originTopics(headers));
  return originTopics(record.headers).every((topic) => origins.has(topic));
}

/** The complete key or value of one record, as a file. */
import { ReadDeniedError } from "../../../host.ts";
import type { RecordPart } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { createRecordView } from "../../records/view_of.ts";
import type { CallerContext } from "../caller_context.ts";
import { type RecordPosition, storedRecord } from "./stored_record.ts";

export interface Download {
  readonly bytes: Uint8Array;
  readonly extension: string;
}

/**
 * Returns no more than reading the record as JSON does, so `takhin.export.role` does not apply.
 * Throws `ConsoleError` and `KafkaError`.
 */
export async function downloadPart(
  context: CallerContext,
  topic: string,
  position: RecordPosition,
  part: RecordPart,
  isDecoded: boolean,
): Promise<Download> {
  const { serviceHost, caller } = context;
  const record = await storedRecord(context, topic, position);
  const bytes = record[part];
  if (bytes === null) {
    throw new ConsoleError(404, "RESOURCE_NOT_FOUND", `The ${part} of this record is null.`);
  }
  // The view decides what the caller may see: it returns base64 only if all bytes may be shown.
  const format = isDecoded ? "auto" : "base64";
  const view = createRecordView(serviceHost, caller, topic, {
    keyFormat: format,
    valueFormat: format,
    bytesMax: isDecoded ? Infinity : 1,
  });
  const { encoding, masked, data } = (await view.render(position.partition, record))[part]!;
  if (isDecoded) {
    if (encoding === "hex" && !masked) return { bytes, extension: "bin" };
    const type = encoding === "text" ? "txt" : "json";
    return { bytes: new TextEncoder().encode(data), extension: masked ? `masked.${type}` : type };
  }
  if (encoding === "base64" && !masked) return { bytes, extension: "bin" };
  serviceHost.auditOf(caller)
    .denied("Fetch", { operation: "READ", resource: `Topic:${topic}`, rule: "takhin.mask.fields" });
  throw new ReadDeniedError(
    `The raw ${part} may contain masked fields (takhin.mask.fields). Download the decoded ` +
      `${part}, or use a role that takhin.mask.exempt.role exempts.`,
  );
}

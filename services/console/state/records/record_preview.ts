/** The dry run of a produce request: what would be written, and whether the broker would accept it. */
import { isAuthorized, topicMetadata } from "../../../../client/admin/topics.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import { compressionId } from "../../../../protocol/records/compression/compression.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { readSchemaMark } from "../../../../client/schema_registry/wire_format.ts";
import type {
  ContentPreview,
  NewRecord,
  Produced,
  ProduceRequest,
  RecordPart,
  RecordPreview,
} from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { ContentError } from "../../records/content_bytes.ts";
import type { StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { createRecordView } from "../../records/view_of.ts";
import type { CallerContext } from "../caller_context.ts";
import { produceConfigs } from "./produce_configs.ts";
import { encodeWithSchema, withRegistry } from "./record_schemas.ts";
import type { Source } from "./record_source.ts";
import { encodeRecords } from "./record_writing.ts";

const names = new TextDecoder();

async function requireWrite(
  { serviceHost, caller, cluster }: CallerContext,
  topic: string,
): Promise<void> {
  if (!serviceHost.config.text("authorizer.class.name")) return;
  const [metadata] = await topicMetadata(cluster, [topic], { includeOperations: true });
  requireNoError(metadata.errorCode);
  if (isAuthorized(metadata, "WRITE")) return;
  serviceHost.auditOf(caller).denied("Produce", { operation: "WRITE", resource: `Topic:${topic}` });
  throw new KafkaError("TOPIC_AUTHORIZATION_FAILED", `Not authorized to write to topic ${topic}`);
}

/** Whether the source's decoded form encodes to fewer bytes than the source has. */
async function dropsData(
  { serviceHost }: CallerContext,
  source: Source,
  part: RecordPart,
): Promise<boolean> {
  const { record } = source;
  const decoded = (await source.view()).decoded[part];
  if (decoded?.type !== "PROTOBUF") return false;
  const { json: data, id: schemaId, subject, message } = decoded;
  const headers = record.headers.map(([name, value]) => [names.decode(name), value] as const);
  const sizeOf = (payload: Uint8Array, recordHeaders: typeof headers) =>
    readSchemaMark(payload, part === "key", recordHeaders)!.data.length;
  try {
    const content = { data, schemaId, subject: subject ?? undefined, message };
    const { payload } = await encodeWithSchema(serviceHost, content, part);
    return sizeOf(payload, []) < sizeOf(record[part]!, headers);
  } catch (error) {
    if (error instanceof ContentError) return true;
    throw error;
  }
}

async function previewOf(
  context: CallerContext,
  topic: string,
  input: NewRecord,
  record: Pick<StoredRecord, "key" | "value" | "headers"> & { readonly source: Source | null },
): Promise<Omit<RecordPreview, "partition">> {
  const { source, headers } = record;
  // Decoding reads only the key, the value and the headers of a record.
  const stored = { ...record, control: null } as unknown as StoredRecord;
  const decoded = await withRegistry(() =>
    createRecordView(context.serviceHost, context.caller, topic).decode(stored)
  );
  const partOf = async (part: RecordPart): Promise<ContentPreview | null> => {
    if (record[part] === null) return null;
    const schema = decoded[part];
    return {
      size: record[part].length,
      isOriginal: input[part] === undefined,
      schema: schema &&
        { id: schema.id, type: schema.type, subject: schema.subject, message: schema.message },
      dropsData: source !== null && input[part]?.encoding === "schema" &&
        await dropsData(context, source, part),
    };
  };
  return {
    key: await partOf("key"),
    value: await partOf("value"),
    headerNames: headers.map(([name]) => names.decode(name)),
  };
}

/** Throws `KafkaError` and `ConsoleError`, as producing would. */
export async function previewRecords(
  context: CallerContext,
  topic: string,
  { records, compression = "none" }: ProduceRequest,
): Promise<Produced> {
  const encoded = await encodeRecords(context, topic, records, compression);
  await requireWrite(context, topic);
  const configsOf = await produceConfigs(context, topic);
  const previews: RecordPreview[] = [];
  for (const [i, record] of encoded.entries()) {
    const { bytesMax, isCompacted } = configsOf(record.partition);
    if (isCompacted && record.key === null) {
      const field = `records.${i}.key`;
      const message = `${field}: Compacted topic cannot accept message without key.`;
      throw new ConsoleError(409, "INVALID_RECORD", message, field);
    }
    const { length } = buildBatch([record], { compression: compressionId(compression)! });
    if (length > bytesMax) {
      // A record without a key or partition gets its partition only when it is produced.
      const log = record.partition === null ? topic : partitionName(topic, record.partition);
      const message = `The record batch size in the append to ${log} is ${length} bytes which ` +
        `exceeds the maximum configured value of ${bytesMax} (max.message.bytes)`;
      throw new KafkaError("MESSAGE_TOO_LARGE", message);
    }
    previews.push({
      partition: record.partition,
      ...await previewOf(context, topic, records[i], record),
    });
  }
  return { records: [], previews };
}

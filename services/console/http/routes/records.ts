/** Routes for reading and producing records. */
import { z } from "zod";
import { Offset, PartitionIndex, queryInteger, TopicName } from "../../api/common.ts";
import {
  DownloadQuery,
  Produced,
  ProduceQuery,
  ProduceRequest,
  Record,
  RecordPart,
  RecordQuery,
  Records,
  RecordsQuery,
  SchemaExample,
  SchemaMessages,
} from "../../api/records.ts";
import { exampleData, messageNames } from "../../state/records/record_schemas.ts";
import { downloadPart } from "../../state/records/record_download.ts";
import { previewRecords } from "../../state/records/record_preview.ts";
import { produceRecords } from "../../state/records/record_writing.ts";
import { fullRecord, recordsPage } from "../../state/records/record_reading.ts";
import { operation } from "../operation.ts";

const tag = "Records";
const path = "/topics/{topic}/records";
const params = z.strictObject({ topic: TopicName });
const recordParams = params.extend({
  partition: z.preprocess(
    (text) => typeof text === "string" && /^\d{1,10}$/.test(text) ? Number(text) : text,
    PartitionIndex,
  ),
  offset: Offset,
});

const list = operation({
  method: "get",
  path,
  tag,
  summary: "List records, starting at either end, a timestamp or an offset",
  description:
    "The start position is taken from `after`, `offset`, `time` or `from`, in that order of " +
    "precedence.",
  role: "read",
  params,
  query: RecordsQuery,
  response: Records,
  run: ({ params: { topic }, query }, context) => recordsPage(context, topic, query),
});

const read = operation({
  method: "get",
  path: `${path}/{partition}/{offset}`,
  tag,
  summary: "Get one record without truncation",
  role: "read",
  params: recordParams,
  query: RecordQuery,
  response: Record,
  run: ({ params: { topic, partition, offset }, query }, context) =>
    fullRecord(context, topic, partition, Number(offset), query),
});

const download = operation({
  method: "get",
  path: `${path}/{partition}/{offset}/{part}`,
  tag,
  summary: "Download the key or value of a record",
  description: "The stored bytes are denied if they may contain a masked field.",
  role: "read",
  params: recordParams.extend({ part: RecordPart }),
  query: DownloadQuery,
  contentTypes: ["application/octet-stream"],
  response: z.string(),
  async run({ params: { topic, part, ...position }, query: { decoded = false } }, context) {
    const { bytes, extension } = await downloadPart(context, topic, position, part, decoded);
    const name = `${topic}-${position.partition}-${position.offset}-${part}.${extension}`;
    // Record data is untrusted, so a browser must never render it in the console's origin.
    return new Response(bytes as Uint8Array<ArrayBuffer>, {
      headers: {
        "content-type": "application/octet-stream",
        "content-disposition": `attachment; filename="${name}"`,
        "content-security-policy": "default-src 'none'; sandbox",
        "x-content-type-options": "nosniff",
        "cache-control": "no-store, no-transform",
      },
    });
  },
});

const produce = operation({
  method: "post",
  path,
  tag,
  summary: "Produce records",
  role: "write",
  params,
  query: ProduceQuery,
  body: ProduceRequest,
  status: 201,
  response: Produced,
  run: ({ params: { topic }, query: { dryRun = false }, body }, context) =>
    dryRun ? previewRecords(context, topic, body) : produceRecords(context, topic, body),
});

const schemaParams = z.strictObject({ id: queryInteger(1, 0x7fffffff) });
const schemaQuery = z.strictObject({
  subject: z.string().max(1_000).optional().meta({
    description: "The subject in whose context the ID is looked up",
  }),
});

const messages = operation({
  method: "get",
  path: "/schemas/{id}/messages",
  tag,
  summary: "List the messages of a Protobuf schema",
  role: "view",
  params: schemaParams,
  query: schemaQuery,
  response: SchemaMessages,
  run: async ({ params: { id }, query: { subject } }, { serviceHost, caller }) => ({
    messages: [...await messageNames(serviceHost, caller, id, subject)],
  }),
});

const example = operation({
  method: "get",
  path: "/schemas/{id}/example",
  tag,
  summary: "Generate example data for a schema",
  role: "view",
  params: schemaParams,
  query: schemaQuery.extend({
    message: z.string().max(1_000).optional().meta({
      description: "Full name of the Protobuf message (default: the first)",
    }),
  }),
  response: SchemaExample,
  run: async ({ params: { id }, query }, { serviceHost, caller }) => ({
    data: await exampleData(serviceHost, caller, id, query),
  }),
});

export const RECORD_OPERATIONS = [list, read, download, produce, messages, example];

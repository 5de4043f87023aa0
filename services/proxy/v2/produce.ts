/** `POST /topics/{topic}`: produces several records and returns an offset for each. */
import type { z } from "zod";
import type { Steps } from "../../../lib/async/steps.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { RecordMetadata } from "../../../client/producer/producer.ts";
import { type ProxyOperation, Reply } from "../http/app.ts";
import { bodyBytes } from "../http/body.ts";
import type { Call } from "../http/call.ts";
import { HttpError, httpErrorOf, missingBody, unprocessable } from "../http/errors.ts";
import { parseLongBody } from "../http/long_body.ts";
import { validate } from "../http/validation.ts";
import { TopicWriter } from "../records/topic_writer.ts";
import type { Services } from "../services.ts";
import { type BodySchemas, createSerializer } from "./formats.ts";
import { formatOf, RECORD_TYPES, V2_TYPE } from "./media_types.ts";
import { RECORD, RECORDS, RECORDS_ENVELOPE } from "./requests.ts";
import { PRODUCE_RESPONSE } from "./schemas.ts";
import { getPartition, getTopic } from "./topics.ts";

/** The number of records serialized between yields to the event loop. */
const RECORDS_PER_SLICE = 500;

interface Body {
  readonly records: readonly z.output<typeof RECORD>[];
  readonly schemas: BodySchemas;
}

function* parseRecords(bytes: Uint8Array): Steps<Body> {
  const parsed = yield* parseLongBody(bytes);
  if (parsed === undefined) throw missingBody();
  const body = validate(RECORDS_ENVELOPE, parsed.body);
  const records: z.output<typeof RECORD>[] = [];
  for (const [i, item] of (body.records ?? []).entries()) {
    // `parseLongBody` replaces each object with 0. Scalars stay in the list, and are rejected here.
    records.push(validate(RECORD, item === 0 ? parsed.items[i] : item, ["records", i]));
    yield;
  }
  const schemas = {
    key: { id: body.key_schema_id, text: body.key_schema },
    value: { id: body.value_schema_id, text: body.value_schema },
  };
  if (records.length === 0) throw unprocessable("records must not be empty (was [])");
  return { records, schemas };
}

/** Returns the entry in `offsets` for a record that failed. */
function failureData(error: Error) {
  const httpError = httpErrorOf(error);
  if (httpError === null) throw error;
  const { status, code, message } = httpError;
  const isAuthError = status === 401 || status === 403;
  // Retriable errors, including an unknown topic, are 50003. All others are 50002.
  const errorCode = isAuthError ? code : status === 404 || code === 50003 ? 50003 : 50002;
  return { partition: null, offset: null, error_code: errorCode, error: message };
}

function offsetData(outcome: RecordMetadata | Error) {
  if (outcome instanceof Error) return failureData(outcome);
  const { partition, offset } = outcome;
  return { partition, offset, error_code: null, error: null };
}

async function produce(services: Services, call: Call, partition?: number): Promise<Reply> {
  const bytes = await bodyBytes(call.request);
  const { records, schemas } = await call.serviceHost.scheduler.run(parseRecords(bytes));
  const topic = call.param("topic");
  const serializer = await createSerializer(call, formatOf(call.bodyType), topic, schemas);
  const timestamp = Date.now();
  const inputs: { record: RecordInput; partition: number | undefined }[] = [];
  for (const record of records) {
    // Serialize the key first, so that a failed value cannot leave the key's rejection unhandled.
    const serializedKey = serializer.key(record.key ?? undefined);
    const key = serializedKey instanceof Promise ? await serializedKey : serializedKey;
    const serializedValue = serializer.value(record.value ?? undefined);
    const value = serializedValue instanceof Promise ? await serializedValue : serializedValue;
    inputs.push({
      partition: record.partition ?? partition,
      record: { key, value, timestamp },
    });
    if (inputs.length % RECORDS_PER_SLICE === 0) await call.serviceHost.scheduler.yield();
  }
  await using writer = new TopicWriter(services, call.httpContext.caller, topic);
  let outcomes: (RecordMetadata | Error)[];
  try {
    await writer.open();
    outcomes = await Promise.all(
      inputs.map(({ record, partition }) =>
        new Promise<RecordMetadata | Error>((resolve) => writer.write(record, partition, resolve))
      ),
    );
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    outcomes = inputs.map(() => error);
  }
  const offsets = outcomes.map(offsetData);
  const denial = outcomes.map((outcome) => outcome instanceof Error ? httpErrorOf(outcome) : null)
    .find((error): error is HttpError => error?.status === 401 || error?.status === 403);
  return new Reply(denial?.status ?? 200, {
    offsets,
    key_schema_id: serializer.keySchemaId,
    value_schema_id: serializer.valueSchemaId,
  });
}

export function produceOperations(services: Services): readonly ProxyOperation[] {
  const common = {
    bodyTypes: RECORD_TYPES,
    contentTypes: [V2_TYPE],
    body: RECORDS,
    response: PRODUCE_RESPONSE,
  } as const;
  const topic = "/topics/{topic}";
  const partition = `${topic}/partitions/{partition}`;
  return [
    { method: "get", path: topic, ...getTopic },
    {
      method: "post",
      path: topic,
      ...common,
      summary: "Produce records to a topic",
      run: (call) => produce(services, call),
    },
    { method: "get", path: partition, ...getPartition },
    {
      method: "post",
      path: partition,
      ...common,
      summary: "Produce records to a partition",
      run: (call) => produce(services, call, call.intParam("partition")),
    },
  ];
}

/**
 * `POST .../records`: one record, or many that follow each other in one request for as long as it lasts. Each
 * is answered as soon as it is written, in their order.
 */
import { concatenate } from "../../../lib/bytes.ts";
import { charsetOf } from "../../../lib/text/text_encoding.ts";
import { JSON_TYPE } from "../../http/media_types.ts";
import { Answer, type ProxyOperation } from "../http/app.ts";
import { BODY_BYTES_MAX, decodeBody, parseBody } from "../http/body.ts";
import type { Call } from "../http/call.ts";
import { badBody, badRequest, HttpError, payloadError } from "../http/errors.ts";
import { JsonSpans } from "../http/json_spans.ts";
import { validate } from "../http/validation.ts";
import type { Services } from "../services.ts";
import { Turns } from "../../../lib/async/event_loop_yield.ts";
import { OrderedLines } from "./ordered_lines.ts";
import { type RecordFields, recordFrom } from "./record_fields.ts";
import { RecordProducer } from "./record_producer.ts";
import { BATCH, BATCH_ENVELOPE, invalidBatch, KEY_AND_VALUE, RECORD } from "./requests.ts";
import { CLUSTER, WITH_BODY } from "./resources.ts";
import { WRITTEN, WRITTEN_BATCH } from "./schemas.ts";

const LINE_END = "\r\n";

/**
 * How long a stream may hold the event loop, in milliseconds. It does so in every turn, and a producer beside it
 * waits for a few turns until its records are acknowledged.
 */
const HELD_MS_MAX = 1;

const CHARSETS = ["utf-8", "iso-8859-1"];

const decoder = new TextDecoder();

/** Nothing but JSON values may stand in a stream, with white space between them. */
function requireBlank(between: Uint8Array): void {
  if (between.length === 0) return;
  const text = decoder.decode(between).trim();
  if (text === "") return;
  throw badRequest(`Error processing message: ${JSON.stringify(text.slice(0, 20))} is no record`);
}

/** The values of a stream, each in bytes of its own, as soon as it is complete. */
export async function* valuesOf(
  body: AsyncIterable<Uint8Array>,
  bytesMax = BODY_BYTES_MAX,
): AsyncGenerator<Uint8Array[]> {
  const spans = new JsonSpans(0);
  // The pieces of a value that is not complete.
  let begun: Uint8Array[] = [];
  let begunBytes = 0;
  for await (const piece of body) {
    const values: Uint8Array[] = [];
    let end = 0;
    for (let at = 0; (at = spans.next(piece, at)) >= 0;) {
      if (spans.isInside) {
        requireBlank(piece.subarray(end, at - 1));
        end = at - 1;
        continue;
      }
      const last = piece.subarray(end, at);
      values.push(begun.length === 0 ? last : concatenate([...begun, last]));
      begun = [];
      begunBytes = 0;
      end = at;
    }
    const rest = piece.subarray(end);
    if (spans.isInside) {
      begun.push(rest);
      begunBytes += rest.length;
    } else {
      requireBlank(rest);
    }
    if (values.length > 0) yield values;
    if (begunBytes > bytesMax) {
      throw badRequest(
        "Error processing message: Produce request size is larger than allowed threshold",
      );
    }
  }
  if (spans.isInside) {
    throw badBody("Unexpected end of JSON input: the last record is not complete");
  }
}

function parse(bytes: Uint8Array): RecordFields {
  return recordFrom(validate(RECORD, parseBody(decodeBody(bytes))));
}

/** Reads records and has them written until there are no more; `lines` gets an answer for each. */
async function takeRecords(
  body: AsyncIterable<Uint8Array>,
  producer: RecordProducer,
  lines: OrderedLines,
  turns: Turns,
): Promise<void> {
  const finish = (line: ReturnType<OrderedLines["begin"]>, answer: object) =>
    lines.finish(line, JSON.stringify(answer) + LINE_END);
  try {
    for await (const values of valuesOf(body)) {
      for (const bytes of values) {
        const turn = turns.next();
        if (turn !== undefined) await turn;
        if (producer.isFull) await producer.room();
        if (lines.isFull) await lines.room();
        if (lines.isClosed) return;
        const line = lines.begin();
        try {
          const taken = producer.produce(parse(bytes), (outcome) => {
            finish(
              line,
              outcome instanceof Error
                ? producer.failure(outcome)
                : { error_code: 200, ...outcome },
            );
          });
          if (taken !== undefined) await taken;
        } catch (error) {
          finish(line, producer.failure(error));
        }
      }
    }
  } catch (error) {
    // The stream itself is wrong: it is told, and nothing more is read.
    finish(lines.begin(), producer.failure(error));
  }
}

/** What comes in, until the reader is cancelled. */
async function* piecesOf(
  reader: ReadableStreamDefaultReader<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  for (let read; (read = await reader.read()).done !== true;) yield read.value;
}

async function* answers(services: Services, call: Call): AsyncGenerator<Uint8Array> {
  const { visit, request } = call;
  using client = services.surface.clientOf(visit.asker);
  await using producer = new RecordProducer({
    services,
    client,
    asker: visit.asker,
    clusterId: call.part("cluster"),
    topic: call.part("topic"),
  });
  const lines = new OrderedLines();
  const encoder = new TextEncoder();
  const reader = request.body!.getReader();
  const turns = new Turns(services.surface, HELD_MS_MAX);
  const taking = takeRecords(piecesOf(reader), producer, lines, turns).finally(() => lines.end());
  const end = () => {
    lines.close();
    // The client may have gone already.
    reader.cancel().catch(() => {});
  };
  services.streams.add(end);
  let revoked: Error | null = null;
  // The records that are in flight still get their lines.
  const unwatch = services.surface.watchAccess(visit.asker, null, (error) => {
    revoked = error;
    reader.cancel().catch(() => {});
  });
  try {
    for (let text; (text = await lines.take()) !== null;) yield encoder.encode(text);
    if (revoked !== null) {
      yield encoder.encode(JSON.stringify(producer.failure(revoked)) + LINE_END);
    }
  } finally {
    unwatch();
    services.streams.delete(end);
    end();
    await taking;
  }
}

function produce(services: Services, call: Call): Response {
  const contentType = call.request.headers.get("content-type");
  if (!CHARSETS.includes(charsetOf(contentType)?.toLowerCase() ?? "utf-8")) {
    throw new HttpError(
      400,
      400,
      'Unsupported charset in Content-Type header. Supports "UTF-8" and "ISO-8859-1".',
    );
  }
  if (call.request.body === null) {
    if (contentType === null) throw payloadError("Request body is empty. Data is required.");
    return new Response(null, { headers: { "content-type": JSON_TYPE } });
  }
  return new Response(ReadableStream.from(answers(services, call)), {
    headers: { "content-type": JSON_TYPE },
  });
}

/** So many records may be in one batch. */
const ENTRIES_MAX = 10;

/** `POST .../records:batch`: some records with ids, and an answer with all of them. */
async function produceBatch(services: Services, call: Call) {
  const body = await call.json();
  if (body === undefined) throw invalidBatch("Request body is empty. Data is required.");
  const { entries = [] } = validate(BATCH_ENVELOPE, body);
  const records = entries.map(({ id, key, value, ...fields }) => ({
    id,
    record: recordFrom({ ...fields, ...validate(KEY_AND_VALUE, { key, value }) }),
  }));
  if (new Set(records.map(({ id }) => id)).size < records.length) {
    throw invalidBatch("Batch entry IDs are not distinct.");
  }
  if (records.length === 0) throw invalidBatch("Empty batch.");
  if (records.length > ENTRIES_MAX) throw invalidBatch("Too many entries in batch.");
  const { client, visit: { asker } } = call;
  const [clusterId, topic] = [call.part("cluster"), call.part("topic")];
  await using producer = new RecordProducer({ services, client, asker, clusterId, topic });
  const outcomes: Promise<object>[] = [];
  for (const { record } of records) {
    const { promise, resolve } = Promise.withResolvers<object>();
    outcomes.push(promise);
    try {
      await producer.produce(record, resolve);
    } catch (error) {
      resolve(error as Error);
    }
  }
  const successes: object[] = [];
  const failures: object[] = [];
  for (const [i, { id }] of records.entries()) {
    const outcome = await outcomes[i];
    if (outcome instanceof Error) failures.push({ id, ...producer.failure(outcome) });
    else successes.push({ id, ...outcome });
  }
  return { successes, failures };
}

export function produceOperations(services: Services): readonly ProxyOperation[] {
  return [
    {
      method: "post",
      path: `${CLUSTER}/topics/{topic}/records`,
      ...WITH_BODY,
      summary: "Writes a record, or many that follow each other, each answered in a line",
      body: RECORD,
      response: WRITTEN,
      run: (call) => produce(services, call),
    },
    {
      method: "post",
      path: `${CLUSTER}/topics/{topic}/records:batch`,
      ...WITH_BODY,
      summary: "Writes some records together",
      body: BATCH,
      status: 207,
      response: WRITTEN_BATCH,
      run: async (call) => new Answer(207, await produceBatch(services, call)),
    },
  ];
}

/**
 * Moves records exactly once with kafkajs. See processor.ts.
 *
 * Usage: `kafkajs_processor.ts HOST:PORT GROUP INPUT OUTPUT TRANSACTIONAL_ID - TIMEOUT_MS classic`
 *
 * kafkajs does not send group metadata with offset commits (KIP-447) and does not wait for pending
 * transactional offsets. The producer therefore initializes its transactional ID, which completes
 * any open transaction, before the consumer joins.
 */
import { type EachBatchPayload, Kafka, logLevel } from "kafkajs";

const PARTITIONS = 3;
const RECORDS_MAX = 25;
/** One in this many transactions is aborted deliberately. */
const ABORT_EVERY = 7;

const [broker, groupId, input, output, transactionalId, , timeoutMs] = Deno.args;
const encoder = new TextEncoder();
let stallMs = 0;
let leaving = false;
let count = 0;
/** The transaction in progress. */
let inProgress: Promise<void> = Promise.resolve();

function emit(line: string): void {
  const bytes = encoder.encode(`${line}\n`);
  for (let written = 0; written < bytes.length;) {
    written += Deno.stdout.writeSync(bytes.subarray(written));
  }
}

function fail(error: unknown): never {
  emit(`failed ${String(error).replaceAll("\n", " ")}`);
  Deno.exit(0);
}

const kafka = new Kafka({
  brokers: broker.split(","),
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 1000, retries: 100 },
});
const producer = kafka.producer({
  transactionalId,
  transactionTimeout: Number(timeoutMs),
  maxInFlightRequests: 1,
  idempotent: true,
});
const consumer = kafka.consumer({
  groupId,
  sessionTimeout: 3000,
  heartbeatInterval: 300,
  maxWaitTimeInMs: 100,
  readUncommitted: false,
});

type Messages = EachBatchPayload["batch"]["messages"];

/** Resolves to false if the transaction was aborted and the records must be processed again. */
async function move(origin: number, messages: Messages): Promise<boolean> {
  count++;
  const tag = `${transactionalId}.${Deno.pid}.${count} ${2 * messages.length}`;
  const valuesOf = (kind: string, partition: number) =>
    messages.map(({ value }) => ({ partition, value: `${kind} ${origin} ${value} ${tag}` }));
  const transaction = await producer.transaction();
  // Send to one partition at a time. After a leader change, kafkajs drops records that move to a
  // broker that has already responded for other partitions of the same call (kafkajs issue 1303).
  for (const messages of [valuesOf("o", origin), valuesOf("c", (origin + 1) % PARTITIONS)]) {
    await transaction.send({ topic: output, messages });
  }
  if (stallMs > 0) {
    const ms = stallMs;
    stallMs = 0;
    emit("stalls");
    await new Promise((resolve) => setTimeout(resolve, ms));
  }
  const offset = String(Number(messages.at(-1)!.offset) + 1);
  await transaction.sendOffsets({
    consumerGroupId: groupId,
    topics: [{ topic: input, partitions: [{ partition: origin, offset }] }],
  });
  if (count % ABORT_EVERY === ABORT_EVERY - 1) {
    await transaction.abort();
    emit("aborted");
    return false;
  }
  await transaction.commit();
  emit(`moved ${messages.length}`);
  return true;
}

async function consume(payload: EachBatchPayload): Promise<void> {
  const { batch: { partition, messages }, resolveOffset, heartbeat, isStale } = payload;
  for (let at = 0; at < messages.length && !leaving && !isStale();) {
    const chunk = messages.slice(at, at + RECORDS_MAX);
    if (!await move(partition, chunk)) continue;
    resolveOffset(chunk.at(-1)!.offset);
    at += chunk.length;
    await heartbeat();
  }
}

async function readCommands(): Promise<void> {
  const lines = Deno.stdin.readable.pipeThrough(new TextDecoderStream());
  for await (const line of lines) {
    if (!line.startsWith("stall ")) break;
    stallMs = Number(line.trim().split(" ")[1]);
  }
  leaving = true;
  await inProgress.catch(() => {}); // The error has already been reported.
  await consumer.disconnect();
  await producer.disconnect();
  emit("left");
  Deno.exit(0);
}

emit(`started ${Deno.pid}`);
readCommands().catch(fail);
try {
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topic: input, fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachBatchAutoResolve: false,
    // The producer was fenced or the transaction's outcome is unknown. A new processor takes over.
    eachBatch: (payload) => inProgress = consume(payload).catch(fail),
  });
} catch (error) {
  fail(error);
}

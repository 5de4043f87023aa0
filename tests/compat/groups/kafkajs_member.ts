/**
 * A group member that uses kafkajs. events.ts describes its input and output.
 *
 * Usage: `kafkajs_member.ts HOST:PORT GROUP TOPIC`
 *
 * kafkajs reports assignments through events. It processes all fetched records before it rejoins,
 * so they are committed by then.
 */
import { type EachBatchPayload, Kafka, logLevel } from "kafkajs";

/** Records per commit. */
const COMMIT_RECORDS = 200;

const [broker, groupId, topic] = Deno.args;
const encoder = new TextEncoder();
let lines = "";

function emit(type: string, data: string | number = ""): void {
  lines += `${Date.now() * 1000} ${type} ${data}\n`;
}

function flush(): void {
  const bytes = encoder.encode(lines);
  lines = "";
  for (let written = 0; written < bytes.length;) {
    written += Deno.stdout.writeSync(bytes.subarray(written));
  }
}

const kafka = new Kafka({
  brokers: broker.split(","),
  logLevel: logLevel.ERROR,
  retry: { initialRetryTime: 100, maxRetryTime: 1000, retries: 100 },
});
const consumer = kafka.consumer({
  groupId,
  sessionTimeout: 6000,
  heartbeatInterval: 500,
  maxWaitTimeInMs: 100,
});

/** The offset of the next record, by partition. */
const uncommitted = new Map<number, number>();
let assignment: readonly number[] = [];
/** Whether the current assignment has been reported. */
let isOwner = false;
let leaving = false;
/** The batch in progress. */
let inProgress: Promise<void> = Promise.resolve();

function reportAssignment(): void {
  if (!isOwner && assignment.length > 0) emit("assigned", assignment.join(","));
  isOwner = true;
}

function release(how: "revoked" | "lost"): void {
  if (isOwner && assignment.length > 0) emit(how, assignment.join(","));
  isOwner = false;
  flush();
}

consumer.on(consumer.events.REBALANCING, () => release("revoked"));
consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
  if (leaving) return;
  release("lost"); // Any partition that is still owned was not revoked.
  uncommitted.clear();
  assignment = payload.memberAssignment[topic] ?? [];
  reportAssignment();
  flush();
});

/** Commits the pending offsets. If that fails, they are retried with the next commit. */
async function commit({ commitOffsetsIfNecessary }: EachBatchPayload): Promise<void> {
  flush();
  const offsets = [...uncommitted];
  const partitions = offsets.map(([partition, offset]) => ({ partition, offset: String(offset) }));
  await commitOffsetsIfNecessary({ topics: [{ topic, partitions }] });
  emit("committed", offsets.map((each) => each.join(":")).join(","));
  uncommitted.clear();
  flush();
}

async function consume(payload: EachBatchPayload): Promise<void> {
  const { batch: { partition, messages }, resolveOffset, heartbeat } = payload;
  if (!leaving) reportAssignment(); // If rejoining fails, kafkajs continues with the previous assignment.
  for (let at = 0; at < messages.length && !leaving; at += COMMIT_RECORDS) {
    for (const { offset, value } of messages.slice(at, at + COMMIT_RECORDS)) {
      emit("record", `${partition} ${offset} ${value}`);
      uncommitted.set(partition, Number(offset) + 1);
      resolveOffset(offset);
    }
    await commit(payload);
    await heartbeat();
  }
}

emit("started", Deno.pid);
flush();
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachBatchAutoResolve: false,
  eachBatch: (payload) => inProgress = consume(payload),
});
await Deno.stdin.read(new Uint8Array(64)); // Wait for a line, or for EOF if the parent has exited.
leaving = true;
await inProgress.catch(() => {}); // kafkajs has already received the error.
release("revoked");
await consumer.disconnect();
emit("left");
flush();
Deno.exit(0);

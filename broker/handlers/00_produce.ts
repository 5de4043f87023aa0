/** API 0, Produce: appends record batches (KIP-98, KIP-467 record errors, KIP-951 leader hints). */
import type { Steps } from "../../lib/async/pacer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { boundedTopicName } from "../../storage/topic_partition.ts";
import {
  Produce,
  type ProduceRequest,
  type ProduceResponse,
} from "../../protocol/messages/00_produce.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, inStepsIfLarge, inStepsThen } from "../dispatch/incremental.ts";
import { LeaderHints } from "./shared/leader_hints.ts";
import { CloseConnectionError } from "../network/connection.ts";
import { acknowledged } from "../produce/acknowledgement.ts";
import {
  appendAll,
  checkWholeRequest,
  keepRecords,
  type PartitionAnswer,
  type PartitionAppend,
  plainAnswer,
  sortOut,
  sortOutInSteps,
} from "../produce/append_request.ts";
import type { PartitionRecords } from "../produce/partition_records.ts";
import {
  needsVerification,
  NOTHING_VERIFIED,
  verifyTransactions,
} from "../produce/verify_transactions.ts";

const LEADER_HINTS_VERSION = 10;

interface TopicAnswer {
  readonly name: string;
  readonly topicId: string;
  readonly partitionResponses: PartitionAnswer[];
}

/** The answers, those of one topic together, with the leaders of partitions that moved. */
function responseOf(
  appends: readonly PartitionAppend[],
  context: RequestContext,
): ProduceResponse | Promise<ProduceResponse> {
  if (appends.length !== 1 || isMoved(appends[0])) {
    return inStepsIfLarge(context, responseInSteps(appends, context));
  }
  const [{ topic: name, topicId, answer }] = appends;
  return { responses: [{ name, topicId, partitionResponses: [answer] }] };
}

function* responseInSteps(
  appends: readonly PartitionAppend[],
  { services, client, version }: RequestContext,
): Steps<ProduceResponse> {
  if (version < LEADER_HINTS_VERSION || !appends.some(isMoved)) {
    return { responses: yield* byTopic(appends) };
  }
  const hints = new LeaderHints(services, client.listener);
  const told = appends.map((append) => {
    if (!isMoved(append)) return append;
    const { topic, answer } = append;
    return {
      ...append,
      answer: { ...answer, currentLeader: hints.leaderOf(topic, answer.index!) },
    };
  });
  return { responses: yield* byTopic(told), nodeEndpoints: hints.nodeEndpoints };
}

function isMoved({ answer }: PartitionAppend): boolean {
  return answer.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER;
}

function* byTopic(appends: readonly PartitionAppend[]): Steps<TopicAnswer[]> {
  const topics = new Map<string, TopicAnswer>();
  for (const { topic: name, topicId, answer } of appends) {
    const key = `${boundedTopicName(name)}/${topicId}`;
    const known = topics.get(key);
    if (known !== undefined) known.partitionResponses.push(answer);
    else topics.set(key, { name, topicId, partitionResponses: [answer] });
    yield;
  }
  return [...topics.values()];
}

/** With acks=0 a closed connection is the only way to tell of an error. */
function requireNoError(appends: readonly PartitionAppend[]): void {
  const failed = appends.find(({ answer }) => (answer.errorCode ?? 0) !== ErrorCode.NONE);
  if (failed === undefined) return;
  const { topic, answer } = failed;
  throw new CloseConnectionError(
    `Produce with acks=0 failed for ${topic}-${answer.index} with error ${answer.errorCode}`,
  );
}

/** The answers once everything that was appended is acknowledged. */
async function settle(
  appends: readonly PartitionAppend[],
  acks: number,
  timeoutMs: number,
  context: RequestContext,
): Promise<ProduceResponse> {
  const writes = [];
  for (const { appended } of appends) if (appended !== null) writes.push(appended);
  if (writes.length === 0) return responseOf(appends, context);
  const { logs, clock, counts } = context.services;
  counts.unacknowledged++;
  const codes = await acknowledged(writes, acks, timeoutMs, logs, clock);
  counts.unacknowledged--;
  if (codes.every((code) => code === ErrorCode.NONE)) return responseOf(appends, context);
  let next = 0;
  const settled = appends.map((append) => {
    if (append.appended === null) return append;
    const errorCode = codes[next++];
    if (errorCode === ErrorCode.NONE) return append;
    // What the disk did not take was not appended; Kafka finds out at once.
    const answer = errorCode === ErrorCode.KAFKA_STORAGE_ERROR
      ? plainAnswer(append.answer.index!, errorCode)
      : { ...append.answer, errorCode };
    return { ...append, answer };
  });
  return responseOf(settled, context);
}

function finish(
  appends: readonly PartitionAppend[],
  { acks, timeoutMs }: ProduceRequest,
  context: RequestContext,
): Promise<ProduceResponse> | null {
  if (acks !== 0) return settle(appends, acks, timeoutMs, context);
  requireNoError(appends);
  return null;
}

/** Appends once it is known that the topics take the records, and that their transaction knows of them. */
async function verifyAndAppend(
  wanted: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
): Promise<PartitionAppend[]> {
  const before = context.client.appending;
  const accepted = wanted.filter(({ refusal }) => refusal === ErrorCode.NONE);
  // Requests that follow each other look schemas up at the same time, but append in their order.
  const lookUp = context.services.validatedTopics.verify(accepted);
  await Promise.allSettled([lookUp, before]);
  const refused = await lookUp;
  const others = accepted.filter((each) => !refused.has(each));
  const verified = await verifyTransactions(others, request, context);
  const verifications = new Map([...verified, ...refused]);
  return await inSteps(context, appendAll(wanted, verifications, request, context));
}

/** Holds back the appends of the connection's later requests until `appending` has settled. */
async function finishLater(
  appending: Promise<PartitionAppend[]>,
  request: ProduceRequest,
  context: RequestContext,
): Promise<ProduceResponse | null> {
  const { client } = context;
  const { promise, resolve } = Promise.withResolvers<void>();
  client.appending = promise;
  let appends: PartitionAppend[];
  try {
    appends = await appending;
  } finally {
    resolve();
    if (client.appending === promise) client.appending = null;
  }
  return await finish(appends, request, context);
}

function append(
  wanted: readonly PartitionRecords[],
  request: ProduceRequest,
  context: RequestContext,
): Promise<ProduceResponse | null> | null {
  const { client, services: { validatedTopics } } = context;
  if (
    client.appending !== null || needsVerification(wanted, context) ||
    validatedTopics.haveToAsk(wanted)
  ) {
    keepRecords(wanted);
    return finishLater(verifyAndAppend(wanted, request, context), request, context);
  }
  const appends = inSteps(context, appendAll(wanted, NOTHING_VERIFIED, request, context));
  if (!(appends instanceof Promise)) return finish(appends, request, context);
  keepRecords(wanted);
  return finishLater(appends, request, context);
}

export const produce = apiHandler({
  api: Produce,
  // Before 3 nothing is handled, but older librdkafka compresses only where 0 is advertised.
  advertisedMin: 0,
  handle(request, context) {
    checkWholeRequest(request);
    return context.isLarge
      ? inStepsThen(
        context,
        sortOutInSteps(request, context),
        (wanted) => append(wanted, request, context),
      )
      : append(sortOut(request, context), request, context);
  },
  throttleMs: (throttle, answer) => throttle.produced(answer !== null),
  *failedInSteps({ code: errorCode, message: errorMessage }, request) {
    if (request.acks === 0) throw new CloseConnectionError(errorMessage ?? "Produce failed");
    const topics = new Map<string, TopicAnswer & { indexes: Set<number> }>();
    for (const { name, topicId, partitionData } of request.topicData) {
      const key = `${name}/${topicId}`;
      const topic = topics.get(key) ??
        { name, topicId, partitionResponses: [], indexes: new Set<number>() };
      topics.set(key, topic);
      yield;
      for (const { index } of partitionData) {
        yield;
        if (topic.indexes.has(index)) continue; // A partition named twice is answered once.
        topic.indexes.add(index);
        topic.partitionResponses.push({ index, errorCode, errorMessage, baseOffset: -1 });
      }
    }
    const responses = Array.from(
      topics.values(),
      ({ name, topicId, partitionResponses }) => ({ name, topicId, partitionResponses }),
    );
    return { responses };
  },
});

/**
 * The common part of the share coordinator's APIs (83-87), which run one operation for each
 * share-partition of a group.
 */
import type { SharePartitionKey } from "../../../coordinator/share/persister.ts";
import { StateRequestError } from "../../../coordinator/share/state/share_states.ts";
import { forEachInSteps, mapInSteps, type Steps } from "../../../lib/async/steps.ts";
import { errorMessage, KafkaError } from "../../../protocol/errors.ts";
import type { Failure, RequestContext } from "../../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../../dispatch/incremental.ts";

interface PartitionData {
  readonly partition: number;
}

interface StateRequest<P extends PartitionData> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: string; readonly partitions: readonly P[] }[];
}

interface PartitionResult extends PartitionData {
  readonly errorCode?: number;
  readonly errorMessage?: string;
}

interface StateResponse {
  readonly results: { readonly topicId: string; readonly partitions: PartitionResult[] }[];
}

type Operation<P> = readonly [key: SharePartitionKey, data: P];

function* operationsOf<P extends PartitionData>(request: StateRequest<P>): Steps<Operation<P>[]> {
  const { groupId, topics } = request;
  const operations: Operation<P>[] = [];
  for (const { topicId, partitions } of topics) {
    yield* forEachInSteps(
      partitions,
      (data) => operations.push([{ groupId, topicId, partition: data.partition }, data]),
    );
    yield;
  }
  return operations;
}

/** As in Kafka, a partition that the request repeats gets only its last result. */
function* responseOf(results: readonly Operation<PartitionResult>[]): Steps<StateResponse> {
  const topics = new Map<string, Map<number, PartitionResult>>();
  yield* forEachInSteps(results, ([{ topicId, partition }, result]) => {
    topics.set(topicId, (topics.get(topicId) ?? new Map()).set(partition, result));
  });
  return {
    results: yield* mapInSteps(
      topics,
      ([topicId, partitions]) => ({ topicId, partitions: [...partitions.values()] }),
    ),
  };
}

/** `action` names the operation in error messages. The fields that `run` returns are included. */
export async function handleStateRequest<P extends PartitionData>(
  request: StateRequest<P>,
  context: RequestContext,
  action: string,
  run: (key: SharePartitionKey, data: P) => Promise<object | void>,
): Promise<StateResponse> {
  if (request.groupId === "") return { results: [] };
  const operations = await inSteps(context, operationsOf(request));
  const results = await mapAsyncInSteps(
    context,
    operations,
    async ([key, data]): Promise<Operation<PartitionResult>> => {
      const { partition } = key;
      try {
        return [key, { partition, ...await run(key, data) as object | undefined }];
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        const prefix = error instanceof StateRequestError ? "" : `Unable to ${action}: `;
        return [key, { partition, errorCode: error.code, errorMessage: prefix + error.message }];
      }
    },
  );
  return await inSteps(context, responseOf(results));
}

export function* failedStateRequest(
  { code }: Failure,
  { topics }: StateRequest<PartitionData>,
): Steps<StateResponse> {
  const error = { errorCode: code, errorMessage: errorMessage(code) };
  const results: StateResponse["results"] = [];
  for (const { topicId, partitions } of topics) {
    const failed = yield* mapInSteps(partitions, ({ partition }) => ({ partition, ...error }));
    results.push({ topicId, partitions: failed });
    yield;
  }
  return { results };
}

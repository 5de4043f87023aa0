/** API 61, DescribeProducers (KIP-664): lists the active producers of partitions. */
import { NO_LEADER_EPOCH } from "../../cluster/replicas/partition.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import type { ProducerEntry } from "../../storage/producer/producer_entry.ts";
import { codeOf, ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import {
  DescribeProducers,
  type DescribeProducersRequest,
  type DescribeProducersResponse,
} from "../../protocol/messages/61_describe_producers.ts";
import { NO_SEQUENCE } from "../../protocol/records/batch.ts";
import { boundedTopicName, topicNameProblem } from "../../storage/topic_partition.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { isUnknownPartition } from "./shared/unknown_partition.ts";

type PartitionResponse = NonNullable<
  NonNullable<DescribeProducersResponse["topics"]>[number]["partitions"]
>[number];
type ActiveProducer = NonNullable<PartitionResponse["activeProducers"]>[number];

function activeProducer(producerId: number, entry: ProducerEntry): ActiveProducer {
  return {
    producerId,
    producerEpoch: entry.epoch,
    lastSequence: entry.batches.at(-1)?.lastSequence ?? NO_SEQUENCE,
    lastTimestamp: entry.lastTimestamp,
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnStartOffset: entry.currentTxnFirstOffset,
  };
}

function describe(
  topic: string,
  partitionIndex: number,
  services: RequestContext["services"],
): PartitionResponse {
  const { image, replicas, logger } = services;
  try {
    const problem = topicNameProblem(boundedTopicName(topic));
    if (problem !== null) {
      throw new KafkaError("INVALID_TOPIC_EXCEPTION", `Topic name is invalid: ${problem}`);
    }
    if (isUnknownPartition(services, topic, partitionIndex)) {
      return {
        partitionIndex,
        errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        errorMessage: image.topicsByName.has(topic)
          ? null
          : errorMessage(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
      };
    }
    const partition = replicas.require(topic, partitionIndex);
    partition.requireServing(NO_LEADER_EPOCH, true);
    const producers = partition.log.producerState.entries;
    return {
      partitionIndex,
      errorCode: ErrorCode.NONE,
      activeProducers: Array.from(producers, ([id, entry]) => activeProducer(id, entry)),
    };
  } catch (error) {
    if (!(error instanceof KafkaError)) {
      logger.error("failed to describe producers", { topic, error: String(error) });
    }
    const message = error instanceof KafkaError ? error.message : null;
    return { partitionIndex, errorCode: codeOf(error), errorMessage: message };
  }
}

function* describeAll(
  request: DescribeProducersRequest,
  { services }: RequestContext,
): Steps<DescribeProducersResponse> {
  const topics = [];
  const counter = new ResourceCounter();
  for (const { name, partitionIndexes } of request.topics) {
    yield* counter.child(name).addAll(partitionIndexes);
    const partitions = yield* mapInSteps(
      partitionIndexes,
      (index) => describe(name, index, services),
    );
    topics.push({ name, partitions });
  }
  return { topics };
}

export const describeProducers = apiHandler({
  api: DescribeProducers,
  handle: (request, context) => inSteps(context, describeAll(request, context)),
  failed({ code: errorCode }, { topics }) {
    return {
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    };
  },
});

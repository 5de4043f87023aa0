/** Lists a topic's idempotent and transactional producers from its leaders' producer state. */
import type { TopicImage } from "../../../host.ts";
import { describeProducersOn, listTransactionsOn } from "../../../../client/admin/transactions.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { isRetriable } from "../../../../protocol/errors.ts";
import type { TopicProducer } from "../../api/topics.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";

/**
 * Returns transactional IDs by producer ID, omitting those that the caller may not describe or
 * whose coordinator is unavailable.
 */
async function transactionalIds(
  { serviceHost, cluster }: CallerContext,
): Promise<Map<number, string>> {
  const states = await getClusterState(serviceHost).nodes.queryAll(async (node) =>
    (await listTransactionsOn(cluster, node)).transactionStates
  );
  return new Map(states.map(({ producerId, transactionalId }) => [producerId, transactionalId]));
}

export interface Producers {
  readonly producers: readonly TopicProducer[];
  /** Partitions whose producers are missing. */
  readonly unavailable: readonly number[];
}

export async function describeProducers(
  context: CallerContext,
  { name, partitions }: TopicImage,
): Promise<Producers> {
  const byLeader = Map.groupBy(partitions.keys(), (partition) => partitions[partition].leader);
  const { nodes } = getClusterState(context.serviceHost);
  const responses = await nodes.query(byLeader, partitions.length, (node, led) =>
    nodes.withRetries(
      () => describeProducersOn(context.cluster, node, name, led),
      (results) => results.map(({ errorCode }) => errorCode),
    ));
  const unavailable = new Set(partitions.keys());
  const found = responses.flatMap(
    ({ errorCode, errorMessage, partitionIndex, activeProducers }) => {
      if (isRetriable(errorCode)) return [];
      requireNoError(errorCode, errorMessage);
      unavailable.delete(partitionIndex);
      return activeProducers.map((producer) => ({ ...producer, partition: partitionIndex }));
    },
  );
  const ids = found.length === 0 ? new Map<number, string>() : await transactionalIds(context);
  const producers = found.map((producer) => ({
    partition: producer.partition,
    producerId: String(producer.producerId),
    producerEpoch: producer.producerEpoch,
    lastSequence: producer.lastSequence,
    lastTimestamp: producer.lastTimestamp < 0 ? null : producer.lastTimestamp,
    transactionStart: producer.currentTxnStartOffset < 0
      ? null
      : String(producer.currentTxnStartOffset),
    transactionalId: ids.get(producer.producerId) ?? null,
  }));
  return { producers, unavailable: [...unavailable] };
}

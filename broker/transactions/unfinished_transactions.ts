/** Looks up transactions by producer ID on all coordinators. A partition knows no transactional IDs. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";
import type { TransactionCoordinator } from "../../coordinator/transaction/transaction_coordinator.ts";
import type { DescribedTransaction } from "../../coordinator/transaction/transaction_shard.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { errorName, KafkaError } from "../../protocol/errors.ts";
import { DescribeTransactions } from "../../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../../protocol/messages/66_list_transactions.ts";

const UNFINISHED_STATES = ["Ongoing", "PrepareCommit", "PrepareAbort"];

export interface Coordinators {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly transactions: Pick<TransactionCoordinator, "list" | "describe">;
}

function requireSuccess({ errorCode }: { readonly errorCode?: number }): void {
  if (errorCode) throw new KafkaError(errorName(errorCode));
}

async function findOn(
  { nodeId, brokers, transactions }: Coordinators,
  broker: number,
  producerIds: ReadonlySet<number>,
): Promise<readonly DescribedTransaction[]> {
  if (broker < 0) throw new KafkaError("COORDINATOR_NOT_AVAILABLE");
  if (broker === nodeId) {
    const states = new Set(UNFINISHED_STATES);
    const all = await transactions.list({
      states,
      producerIds,
      durationMs: -1,
      matches: () => true,
    });
    return await Promise.all(all.map((each) => transactions.describe(each.transactionalId)));
  }
  const filters = { stateFilters: UNFINISHED_STATES, producerIdFilters: [...producerIds] };
  const listed = await brokers.request(broker, ListTransactions, filters, true);
  requireSuccess(listed);
  const transactionalIds = listed.transactionStates.map((each) => each.transactionalId);
  if (transactionalIds.length === 0) return [];
  const described = await brokers.request(broker, DescribeTransactions, { transactionalIds }, true);
  return described.transactionStates;
}

/** Returns the producers' unfinished transactions. Rejects unless every coordinator responds. */
export async function findUnfinished(
  coordinators: Coordinators,
  producerIds: ReadonlySet<number>,
): Promise<Map<number, DescribedTransaction>> {
  const topic = coordinators.image().topicsByName.get(TRANSACTION_STATE_TOPIC);
  const leaders = [...new Set(topic?.partitions.map(({ leader }) => leader))];
  const found = await Promise.all(leaders.map((id) => findOn(coordinators, id, producerIds)));
  found.flat().forEach(requireSuccess);
  return new Map(found.flat().map((each) => [each.producerId!, each]));
}

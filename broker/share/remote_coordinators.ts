/** Sends share state operations to other brokers' share coordinators, in batches (APIs 83-87). */
import type {
  SharePartitionKey,
  ShareStatePersister,
  StateSummary,
  StoredState,
} from "../../coordinator/share/persister.ts";
import { coordinatorKey } from "../../coordinator/share/state/keys.ts";
import { mergeBatches } from "../../coordinator/share/state/merge.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import { InitializeShareGroupState } from "../../protocol/messages/83_initialize_share_group_state.ts";
import { ReadShareGroupState } from "../../protocol/messages/84_read_share_group_state.ts";
import { WriteShareGroupState } from "../../protocol/messages/85_write_share_group_state.ts";
import { DeleteShareGroupState } from "../../protocol/messages/86_delete_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../../protocol/messages/87_read_share_group_state_summary.ts";
import type { Api } from "../../protocol/schema/schema.ts";
import { type BatchEntry, RequestBatcher } from "../transactions/request_batcher.ts";

/** Weighs each operation so that a batch has at most 500, which bounds the work of one response. */
const OPERATION_SIZE = 20;

export interface RemoteCoordinatorsOptions {
  readonly brokers: Pick<PeerConnections, "request">;
  /** Runs a callback in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
  readonly logger: LogOutput;
}

/** The fields that the partitions of all five responses have. */
interface PartitionResult {
  readonly partition: number;
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

interface StateResponse {
  readonly results: readonly { topicId: string; partitions: readonly PartitionResult[] }[];
}

interface Entry extends BatchEntry {
  readonly api: Api;
  readonly target: SharePartitionKey;
  /** The partition's fields in the request. */
  readonly data: object;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: KafkaError) => void;
}

export class RemoteCoordinators {
  private readonly requests: RequestBatcher<Entry>;

  constructor(private readonly options: RemoteCoordinatorsOptions) {
    this.requests = new RequestBatcher({
      ...options,
      send: (brokerId, entries) => this.send(brokerId, entries),
      onFailed: ({ reject }) => reject(new KafkaError("COORDINATOR_NOT_AVAILABLE")),
    });
  }

  /** Returns a broker's coordinator. Its operations are not retried. */
  of(brokerId: number): ShareStatePersister {
    return {
      initialize: (key, stateEpoch, startOffset) =>
        this.add(brokerId, InitializeShareGroupState, key, { stateEpoch, startOffset }),
      read: async (key, leaderEpoch) => {
        const { stateEpoch, startOffset, stateBatches, unknownTaggedFields } = await this
          .add<StoredState>(brokerId, ReadShareGroupState, key, { leaderEpoch });
        return {
          stateEpoch,
          startOffset,
          stateBatches: mergeBatches([], stateBatches, startOffset),
          unknownTaggedFields,
        };
      },
      write: (key, update) =>
        this.add(brokerId, WriteShareGroupState, key, update, update.stateBatches.length),
      delete: (key) => this.add(brokerId, DeleteShareGroupState, key, {}),
      readSummary: async (key) => {
        const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = await this
          .add<StateSummary>(brokerId, ReadShareGroupStateSummary, key, { leaderEpoch: -1 });
        return { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount };
      },
    };
  }

  private add<R>(
    brokerId: number,
    api: Api,
    target: SharePartitionKey,
    fields: object,
    ranges = 0,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      this.requests.add(brokerId, {
        key: coordinatorKey(target),
        size: OPERATION_SIZE + ranges,
        api,
        target,
        data: { ...fields, partition: target.partition },
        resolve: resolve as Entry["resolve"],
        reject,
      });
    });
  }

  /** A request has one API and one group, so a batch may need several. */
  private async send(brokerId: number, entries: readonly Entry[]): Promise<void> {
    const requests = Map.groupBy(entries, ({ api, target }) => `${api.key} ${target.groupId}`);
    const outcomes = await Promise.allSettled(
      Array.from(requests.values(), (each) => this.sendRequest(brokerId, each)),
    );
    // The batcher then rejects the entries that are still pending.
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  private async sendRequest(brokerId: number, entries: readonly Entry[]): Promise<void> {
    const [{ api, target: { groupId } }] = entries;
    const topics = Array.from(
      Map.groupBy(entries, ({ target }) => target.topicId),
      ([topicId, each]) => ({ topicId, partitions: each.map(({ data }) => data) }),
    );
    const response = await this.options.brokers.request(
      brokerId,
      api,
      { groupId, topics } as never,
    );
    const results = new Map<string | number, PartitionResult>();
    for (const { topicId, partitions } of (response as unknown as StateResponse).results) {
      for (const result of partitions) {
        results.set(coordinatorKey({ groupId, topicId, partition: result.partition }), result);
      }
    }
    for (const { key, resolve, reject } of entries) {
      const result = results.get(key);
      if (result === undefined) {
        const message =
          `The share coordinator on broker ${brokerId} returned no result for ${key}.`;
        reject(new KafkaError("UNKNOWN_SERVER_ERROR", message));
      } else if (result.errorCode === ErrorCode.NONE) resolve(result);
      else reject(new KafkaError(errorName(result.errorCode), result.errorMessage ?? undefined));
    }
  }
}

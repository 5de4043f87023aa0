/** Things that transactions could do wrong, done on purpose, by what the simulation must then see. */
import { OffsetStore } from "../../../coordinator/group/offsets/offset_store.ts";
import { PartitionRuntime } from "../../../coordinator/runtime/partition_runtime.ts";
import type { ProducerIdAndEpoch } from "../../../coordinator/runtime/shard.ts";
import { MarkerSender } from "../../../coordinator/transaction/transaction_markers.ts";
import {
  isPrepared,
  type TopicPartitions,
  type TransactionMetadata,
  TransactionStatus,
} from "../../../coordinator/transaction/transaction_metadata.ts";
import { transactionFormat } from "../../../coordinator/transaction/transaction_record.ts";
import {
  TransactionShard,
  type TransactionShardOptions,
} from "../../../coordinator/transaction/transaction_shard.ts";
import { type Patch, patchMethod, replace } from "../../../lib/testing/patches.ts";
import { ProducerState } from "../../../storage/producer/producer_state.ts";
import { TransactionIndex } from "../../../storage/segment/transaction_index.ts";

/** What faults need to see and do within a shard. */
interface Shard {
  readonly transactions: Map<string, TransactionMetadata>;
  readonly options: TransactionShardOptions;
  decide(id: string, decided: TransactionMetadata, response: unknown): unknown;
  scheduleAborts(): void;
}

const within = (shard: TransactionShard) => shard as unknown as Shard;

/** Changes a private method of shards. */
function patchShard(
  name: keyof Shard,
  change: (original: (...args: never[]) => unknown) => (this: Shard, ...args: never[]) => unknown,
): Patch {
  const { prototype } = TransactionShard as unknown as { readonly prototype: Shard };
  return () => replace(prototype, name, { value: change(prototype[name] as () => unknown) });
}

function all(...patches: readonly Patch[]): Patch {
  return () => {
    const undo = patches.map((patch) => patch());
    return () => undo.forEach((each) => each());
  };
}

/** All partitions but the last, where there are several. */
function withoutLast(partitions: TopicPartitions): TopicPartitions {
  const pairs = Array.from(partitions, ([topic, of]) => [...of].map((each) => ({ topic, each })));
  const kept = pairs.flat().slice(0, Math.max(1, pairs.flat().length - 1));
  const byTopic = Map.groupBy(kept, ({ topic }) => topic);
  return new Map(
    Array.from(byTopic, ([topic, of]) => [topic, new Set(of.map(({ each }) => each))]),
  );
}

/** Has the producer that asks taken for the owner of the id. */
export function asOwner(shard: TransactionShard, id: string, producer: ProducerIdAndEpoch) {
  return within(shard).transactions.get(id) ?? producer;
}

/** Has a log forget that there is a newer epoch of a producer. */
function forgetEpoch(state: ProducerState, { producerId, producerEpoch }: ProducerIdAndEpoch) {
  const entry = state.entries.get(producerId);
  if (entry !== undefined) entry.epoch = Math.min(entry.epoch, producerEpoch);
}

export const TRANSACTION_FAULTS: Readonly<Record<string, Patch>> = {
  "one partition gets no marker": patchMethod(
    MarkerSender,
    "send",
    (send) =>
      function (id: string, decided: TransactionMetadata, epoch: number, isWanted: () => boolean) {
        const partitions = withoutLast(decided.partitions);
        return send.call(this, id, { ...decided, partitions }, epoch, isWanted);
      },
  ),
  "markers are written before the decision is kept": patchShard(
    "decide",
    (decide) =>
      function (id: string, decided: TransactionMetadata, response: unknown) {
        this.options.onPrepared(this as unknown as TransactionShard, id, decided);
        return decide.call(this, ...[id, decided, response] as never[]);
      },
  ),
  "what was to be aborted is committed after a restart": patchMethod(
    TransactionShard,
    "onLoaded",
    (onLoaded) =>
      function () {
        const { transactions } = within(this);
        for (const [id, known] of transactions) {
          if (known.status !== TransactionStatus.PREPARE_ABORT) continue;
          transactions.set(id, { ...known, status: TransactionStatus.PREPARE_COMMIT });
        }
        onLoaded.call(this);
      },
  ),
  "a decision is forgotten by a restart": patchMethod(
    TransactionShard,
    "onLoaded",
    (onLoaded) =>
      function () {
        const { transactions } = within(this);
        const decided = [...transactions].filter(([, known]) => isPrepared(known));
        for (const [id] of decided) transactions.delete(id);
        onLoaded.call(this);
        for (const [id, known] of decided) transactions.set(id, known);
      },
  ),
  "a producer that was replaced may go on": all(
    patchMethod(
      TransactionShard,
      "addPartitions",
      (add) =>
        function (id: string, producer: ProducerIdAndEpoch, of: TopicPartitions, version: number) {
          return add.call(this, id, asOwner(this, id, producer), of, version);
        },
    ),
    patchMethod(
      TransactionShard,
      "verifyPartitions",
      (verify) =>
        function (id: string, producer: ProducerIdAndEpoch) {
          return verify.call(this, id, asOwner(this, id, producer));
        },
    ),
    patchMethod(
      ProducerState,
      "beginVerification",
      (begin) =>
        function (...args: Parameters<typeof begin>) {
          forgetEpoch(this, args[0]);
          return begin.call(this, ...args);
        },
    ),
    patchMethod(
      ProducerState,
      "check",
      (check) =>
        function (...args: Parameters<typeof check>) {
          if (!args[0].isControl) forgetEpoch(this, args[0]);
          check.call(this, ...args);
        },
    ),
  ),
  "offsets of an aborted transaction count": patchMethod(
    OffsetStore,
    "replayEndTransaction",
    (end) =>
      function (producerId: number) {
        end.call(this, producerId, true);
      },
  ),
  "aborted transactions are missing in the index": patchMethod(
    TransactionIndex,
    "append",
    () => () => {},
  ),
  "the last stable offset is one transaction too far": patchMethod(
    ProducerState,
    "firstUndecidedOffset",
    () =>
      function () {
        const { openTransactions } = this as unknown as { openTransactions: Map<number, number> };
        return [...openTransactions.values()][1];
      },
  ),
  "nobody looks at sequence numbers": all(
    patchMethod(ProducerState, "findDuplicate", () => () => undefined),
    patchMethod(
      ProducerState,
      "check",
      (check) =>
        function (...[batch, , context]: Parameters<typeof check>) {
          check.call(this, batch, "coordinator", context);
        },
    ),
  ),
  "a time limit ends what is decided": patchShard(
    "scheduleAborts",
    (scheduleAborts) =>
      function () {
        for (const [id, known] of this.transactions) {
          if (isPrepared(known)) this.options.onTimedOut(id, known);
        }
        scheduleAborts.call(this);
      },
  ),
  "answers do not wait for their records": () =>
    replace(PartitionRuntime.prototype, "whenCommitted", {
      value: (done: (error: null) => void) => done(null),
    }),
  "a restart takes open transactions for ended": patchMethod(
    ProducerState,
    "reload",
    (reload) =>
      function (...args: Parameters<typeof reload>) {
        reload.call(this, ...args);
        (this as unknown as { openTransactions: Map<number, number> }).openTransactions.clear();
      },
  ),
  "an epoch that was given away is not kept": () => {
    const { encode } = transactionFormat;
    return replace(transactionFormat, "encode", {
      value(record: Parameters<typeof encode>[0]) {
        const { metadata } = record;
        if (metadata?.status !== TransactionStatus.EMPTY) return encode(record);
        const producerEpoch = Math.max(0, metadata.producerEpoch - 1);
        return encode({ ...record, metadata: { ...metadata, producerEpoch } });
      },
    });
  },
};

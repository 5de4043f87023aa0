/**
 * What must hold in a cluster at any moment, whatever happens: what is committed stays, in its place, on every
 * node that has it for committed, and high watermarks do not go back.
 */
import { batchesOf } from "../../../protocol/records/read.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import type { PartitionLog } from "../../../storage/log/log.ts";
import { bytesOf } from "../../../storage/testing/test_log.ts";
import type { ReplicaCluster } from "../../support/replication/replica_cluster.ts";

/** All batches from an offset up to another one, as texts by their offset. */
function batchesIn(log: PartitionLog, from: number, to: number): Map<number, string> {
  const found = new Map<number, string>();
  for (let offset = from; offset < to;) {
    const batches = [...batchesOf(bytesOf(log.read(offset, 1 << 20, to, true)))];
    if (batches.length === 0) break;
    for (const batch of batches) {
      const { baseOffset, leaderEpoch, bytes, at, end } = batch;
      found.set(baseOffset, `${leaderEpoch} ${bytes.subarray(at, end).toHex()}`);
      offset = batch.nextOffset;
    }
  }
  return found;
}

export class ReplicaChecker {
  /** What was committed on any node, by its offset. */
  private readonly committed = new Map<number, string>();
  /** Up to where a node's log was looked at, as long as its process lives. */
  private readonly seen = new WeakMap<Partition, number>();

  constructor(private readonly cluster: ReplicaCluster, private readonly topic: string) {}

  private fail(node: number, what: string): never {
    throw new Error(`node ${node}: ${what}`);
  }

  /** Throws where something is not as it must be. */
  check(): void {
    for (const node of this.cluster.nodes.values()) {
      const partition = node.partition(this.topic);
      if (partition === undefined) continue;
      const { log } = partition;
      const { highWatermark, logStartOffset } = log;
      const seen = this.seen.get(partition) ?? logStartOffset;
      if (highWatermark < seen) this.fail(node.id, `high watermark ${highWatermark} after ${seen}`);
      if (highWatermark === seen) continue;
      this.seen.set(partition, highWatermark);
      this.compare(node.id, batchesIn(log, seen, highWatermark));
    }
  }

  private compare(node: number, batches: ReadonlyMap<number, string>): void {
    for (const [offset, batch] of batches) {
      const known = this.committed.get(offset);
      if (known === undefined) this.committed.set(offset, batch);
      else if (known !== batch) {
        this.fail(
          node,
          `offset ${offset} is ${batch.slice(0, 40)}, elsewhere ${known.slice(0, 40)}`,
        );
      }
    }
  }

  /** All nodes are back and at rest: each must have everything that was ever committed. */
  checkEnd(): void {
    this.check();
    for (const node of this.cluster.nodes.values()) {
      const { log } = node.partition(this.topic)!;
      const batches = batchesIn(log, log.logStartOffset, log.logEndOffset);
      for (const offset of this.committed.keys()) {
        const isThere = offset < log.logStartOffset || batches.has(offset);
        if (!isThere) this.fail(node.id, `offset ${offset} is gone`);
      }
      this.compare(node.id, batches);
    }
  }
}

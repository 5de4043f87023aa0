/** A share leader for the group `g` on real logs, with its state in memory. */
import type { LockOwner } from "../../../coordinator/share/partition/runs.ts";
import { MemoryPersister } from "../../../coordinator/share/testing/memory_persister.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { TEST_CIPHER } from "../../../storage/testing/test_cipher.ts";
import { type Configs, LeaderNode, TOPIC_ID } from "../../testing/leader_node.ts";
import type { LeaderPartition, WaitingShareFetch } from "../leader/leader_partition.ts";
import { ShareLeader } from "../leader/share_leader.ts";

export const KEY = { groupId: "g", topicId: TOPIC_ID, partition: 0 };
export const MEMBER: LockOwner = { memberId: "member" };
export const LIMITS = { maxRecords: 1, batchSize: 1, isRecordLimit: false };
export const BYTES = { bytesMax: 1e6, decryptedBytesMax: 1e6, remainingBytes: Infinity };

/** Acknowledges one offset. */
export const ack = (
  offset: number,
  type: number,
) => [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }];

export class ShareNode extends LeaderNode {
  readonly persister = new MemoryPersister();
  readonly shareLeader = new ShareLeader({
    config: this.config,
    clock: this.clock,
    scheduler: this.scheduler,
    logger: this.logger,
    image: () => this.image,
    replicas: this.replicas,
    cipher: TEST_CIPHER,
    persister: this.persister,
    deadLetters: null,
    newSearch: () => () => null,
  });

  /** t-0 starts with `records` batches of one record each. */
  constructor({ records = 0, startOffset = 0, configs = {} as Configs } = {}) {
    super(2);
    this.configure("GROUP", KEY.groupId, configs);
    for (let i = 0; i < records; i++) this.storage.append("t", `${i}`);
    void this.persister.initialize(KEY, 1, startOffset);
  }

  /** Attaches a session to t-0, and lets it load. */
  async open(): Promise<LeaderPartition> {
    const source = this.shareLeader.partitions.open(KEY.groupId, "t", TOPIC_ID, 0);
    source.attach();
    await this.settle();
    return source;
  }

  /** Returns the acquired offset, or the reason why there is none. */
  acquire(source: LeaderPartition, owner = MEMBER, bytes = BYTES): number | string {
    const result = source.acquire(owner, this.clock.monotonic(), LIMITS, bytes);
    return typeof result === "string" ? result : result.acquired[0].firstOffset;
  }

  /** Adds a fetch that waits for one record, and returns the list of its events. */
  wait(source: LeaderPartition): (number | string)[] {
    const events: (number | string)[] = [];
    const tryAcquire = () => {
      events.push(source.isClosed ? "unloaded" : this.acquire(source));
      if (typeof events.at(-1) === "number") source.removeWaiting(fetch, this.clock.monotonic());
    };
    const fetch: WaitingShareFetch = {
      *serve(): Steps<void> {
        yield tryAcquire();
      },
      onVerified: () => events.push("verified"),
    };
    source.addWaiting(fetch);
    return events;
  }
}

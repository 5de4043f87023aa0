/** Cases for the consumer's membership and positions. They run concurrently, against Takhin or Apache Kafka. */
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { createPartitions, deleteRecords, deleteTopics } from "../../../client/admin/topics.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { ClassicMember } from "../../../client/consumer/classic_member.ts";
import { Consumer, type ConsumerOptions } from "../../../client/consumer/consumer.ts";
import { type Clock, systemClock } from "../../../lib/async/clock.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { addTopic, produceToLeader } from "../topics.ts";

export const CONSUMER_CASE_CONFIGS = {
  "group.initial.rebalance.delay.ms": "0",
  "group.consumer.session.timeout.ms": "60000",
};

type Options = Partial<ConsumerOptions>;

class CountingClient extends ClusterClient {
  heartbeats = 0;

  override sendToCoordinator: ClusterClient["sendToCoordinator"] = (groupId, api, ...rest) => {
    if (api.name.endsWith("Heartbeat")) this.heartbeats++;
    return super.sendToCoordinator(groupId, api, ...rest);
  };
}

class Member implements AsyncDisposable {
  /** Records as `partition@offset`, and losses. */
  readonly events: string[] = [];
  readonly consumer: Consumer;
  readonly clients: CountingClient[];
  /** Advances the member's clock without running timers, like a process pause. */
  skippedMs = 0;

  constructor(bootstrapServers: string, private readonly topic: string, options: Options) {
    const clock: Clock = {
      ...systemClock,
      monotonic: () => systemClock.monotonic() + this.skippedMs,
    };
    const [groupCluster, cluster, fetchCluster] = this.clients = [0, 1, 2].map(() =>
      new CountingClient({ bootstrapServers, clock, retryTimeoutMs: 120_000 })
    );
    this.consumer = new Consumer({
      cluster,
      groupCluster,
      fetchCluster,
      groupId: topic,
      heartbeatMsMax: 100,
      metadataRefreshMs: 100,
      initial: () => "beginning",
      onLost: () => this.events.push("lost"),
      onPositionLost: ({ reason, offset, resumeOffset }) =>
        this.events.push(`${reason} ${offset}>${resumeOffset}`),
      ...options,
    });
    this.consumer.subscribe([topic]);
  }

  get owned(): readonly number[] {
    return this.consumer.assignment.get(this.topic) ?? [];
  }

  pollUntil(condition: () => boolean): Promise<void> {
    return waitUntil(async () => {
      for (const { partition, record } of await this.consumer.poll(50)) {
        this.events.push(`${partition}@${record.offset}`);
      }
      return condition();
    }, `${this.topic}: ${condition}`);
  }

  async expect(...events: string[]): Promise<void> {
    await this.pollUntil(() => this.events.length >= events.length);
    assertEquals(this.events.splice(0), events);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.consumer[Symbol.asyncDispose]();
    } finally {
      for (const client of this.clients) client.close();
    }
  }
}

/** A topic, and a group with the same name. */
class Fixture {
  constructor(
    readonly cluster: ClusterClient,
    readonly topic: string,
    readonly member: (options?: Options) => Member,
  ) {}

  /** Creates the topic with records in partition 0, and returns its ID. */
  async create(records: number, partitions = 1): Promise<string> {
    await addTopic(this.cluster, this.topic, { partitions });
    await this.produce(0, records);
    return (await this.cluster.withRetries(() => this.cluster.topic(this.topic))).topicId;
  }

  produce(partition: number, length: number): Promise<void> {
    const batch = buildBatch(Array.from({ length }, () => ({ timestamp: Date.now() })));
    return produceToLeader(this.cluster, this.topic, partition, batch);
  }

  at(offset: number, partition = 0) {
    return { topic: this.topic, partition, offset };
  }

  async committed(): Promise<string[]> {
    const offsets = await committedOffsets(this.cluster, this.topic);
    return Array.from(offsets.values(), (each) => `${each.offset}/${each.leaderEpoch}`);
  }

  /** Joins with only one assignor. As the leader, the member assigns partition 1 to all others. */
  async foreignMember(name: string): Promise<ClassicMember> {
    const { cluster, topic } = this;
    const assignment = { assignedPartitions: [{ topic, partitions: [1] }] };
    const member = new ClassicMember({
      cluster,
      groupId: topic,
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 45_000,
      assignor: {
        name,
        assign: (members) => new Map([...members.keys()].map((id) => [id, assignment])),
      },
      onRejoin() {},
    });
    await waitFor(() => cluster.withRetries(() => member.join({ topics: [topic] })));
    return member;
  }
}

type Cases = Readonly<Record<string, (f: Fixture) => Promise<void>>>;

const TOPIC_CASES: Cases = {
  async "a late topic and an added partition are read from their first record"(f) {
    await using member = f.member({ initial: () => "end" });
    await member.consumer.join();
    await f.create(1);
    await member.expect("0@0");
    await member.consumer.commit([f.at(1)]);
    await createPartitions(f.cluster, f.topic, 2);
    await f.produce(1, 1);
    await member.expect("1@0");
  },
  async "a re-created topic is reported, and gets no old offset"(f) {
    const topicId = await f.create(1);
    await using member = f.member();
    await member.expect("0@0");
    await member.consumer.commit([{ ...f.at(1), topicId }]);
    await deleteTopics(f.cluster, [f.topic]);
    await waitUntil(async () => (await f.committed()).length === 0);
    await f.create(2);
    await member.expect("recreated 1>0", "0@0", "0@1");
    if (member.consumer.memberId === null) return;
    await assertRejects(() => member.consumer.commit([{ ...f.at(1), topicId }]), KafkaError);
    assertEquals(await f.committed(), []);
  },
};

const GROUP_CASES: Cases = {
  async "a slow revocation keeps sending heartbeats, retains the partitions and can commit"(f) {
    await f.create(1, 2);
    await f.produce(1, 1);
    let isReleased = false;
    await using first: Member = f.member({
      async onRevoked() {
        if (isReleased) return;
        const [client] = first.clients;
        const target = client.heartbeats + 4;
        await waitUntil(() => client.heartbeats >= target);
        await first.consumer.commit([0, 1].map((each) => ({ ...f.at(1, each), leaderEpoch: 0 })));
        isReleased = true;
      },
    });
    await first.pollUntil(() => first.events.length === 2);
    await using second = f.member();
    await second.pollUntil(() => second.consumer.positions.length === 1);
    assert(isReleased);
    assertEquals([second.events, await f.committed()], [[], ["1/0", "1/0"]]);
    await assertRejects(() => first.consumer.commit([f.at(0, second.owned[0])]), KafkaError);
  },
  async "an expired session loses its partitions, cannot commit, and rejoins"(f) {
    await f.create(1);
    const revocations: boolean[] = [];
    await using member = f.member({
      onRevoked: (_, isLost) => Promise.resolve(void revocations.push(isLost)),
    });
    await member.expect("0@0");
    member.skippedMs = 60_000;
    assert(!member.consumer.checkSession());
    await assertRejects(() => member.consumer.commit([f.at(1)]), KafkaError);
    await member.expect("lost", "0@0");
    assertEquals(revocations, [true]);
  },
};

const POSITION_CASES: Cases = {
  async "a position outside the log is reported with the nearest offset"(f) {
    await f.create(3);
    await deleteRecords(f.cluster, f.topic, [f.at(2)]);
    await using member = f.member();
    await member.expect("0@2");
    await member.consumer.seek(f.topic, 0, { offset: 1 });
    await member.expect("deleted 1>2", "0@2");
    await member.consumer.seek(f.topic, 0, { offset: 9 });
    await member.expect("truncated 9>3");
  },
  async "a committed epoch is validated, and an unknown one does not block the partition"(f) {
    await f.create(2);
    await using member = f.member();
    await member.expect("0@0", "0@1");
    for (const [offset, leaderEpoch, event] of [[1, 7, "0@1"], [5, 0, "truncated 5>2"]] as const) {
      await member.consumer.commit([{ ...f.at(offset), leaderEpoch }]);
      member.consumer.rewind(f.at(0));
      await member.expect(event);
    }
  },
  async "rewind() without a commit returns to the first position instead of the new end"(f) {
    await f.create(1);
    await using member = f.member({ initial: () => "end" });
    await member.pollUntil(() => member.consumer.positions.length === 1);
    await f.produce(0, 1);
    await member.expect("0@1");
    member.consumer.rewind(f.at(0));
    await member.expect("0@1");
  },
};

const CLASSIC_CASES: Cases = {
  async "the leader uses roundrobin if a member has only that"(f) {
    await f.create(1, 4);
    await using member = f.member();
    await member.expect("0@0");
    await f.foreignMember("roundrobin");
    await member.pollUntil(() => member.owned.length === 2);
    assertEquals(member.owned[1] - member.owned[0], 2);
  },
  async "a follower starts a rebalance for an added partition"(f) {
    await f.create(1, 2);
    const leader = await f.foreignMember("roundrobin");
    await using member = f.member();
    await member.consumer.join();
    await waitUntil(async () => !await leader.heartbeat());
    await leader.join({ topics: [f.topic] });
    await member.pollUntil(() => member.owned.length === 1);
    assert(await leader.heartbeat());
    await createPartitions(f.cluster, f.topic, 3);
    await waitUntil(async () => !await leader.heartbeat());
    await leader.leave();
  },
  async "a group without a common assignor is reported with the fix"(f) {
    await f.foreignMember("sticky");
    await using member = f.member();
    await assertRejects(
      () => member.expect("nothing"),
      KafkaError,
      "partition.assignment.strategy",
    );
  },
};

const MODES: readonly [name: string, Options, Cases][] = [
  ["consumer", { protocol: "consumer" }, { ...TOPIC_CASES, ...GROUP_CASES, ...POSITION_CASES }],
  ["classic", { protocol: "classic" }, { ...TOPIC_CASES, ...GROUP_CASES, ...CLASSIC_CASES }],
  ["standalone", { groupId: null }, TOPIC_CASES],
];

export function consumerCases(
  bootstrapServers: string,
): { title: string; run: () => Promise<void> }[] {
  return MODES.flatMap(([mode, defaults, cases]) =>
    Object.entries(cases).map(([title, run], i) => ({
      title: `${mode}: ${title}`,
      async run() {
        using cluster = new ClusterClient({ bootstrapServers, retryTimeoutMs: 30_000 });
        const topic = `${mode}-${i}`;
        const member = (options?: Options) =>
          new Member(bootstrapServers, topic, { ...defaults, ...options });
        await run(new Fixture(cluster, topic, member));
      },
    }))
  );
}

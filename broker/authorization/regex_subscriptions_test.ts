/** A regex subscription resolves only to topics that its members may describe. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { sleep, systemClock } from "../../lib/async/clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

/** More than the minimum interval between two resolutions of a group's patterns. */
const REFRESH_MS = 11_000;

const HEARTBEATS_MAX = 2000;

class Member {
  private epoch = 0;
  private owned: { topicId: string; partitions: number[] }[] = [];
  /** The IDs of all topics that were ever assigned. */
  readonly seen = new Set<string>();

  constructor(
    public client: WireClient,
    private readonly id: string,
    private readonly pattern: string,
  ) {}

  get topicIds(): string[] {
    return this.owned.map(({ topicId }) => topicId).sort();
  }

  async heartbeat(): Promise<void> {
    const { errorCode, memberEpoch, assignment } = await this.client.request(
      ConsumerGroupHeartbeat,
      1,
      {
        groupId: "g",
        memberId: this.id,
        memberEpoch: this.epoch,
        topicPartitions: this.owned,
        ...this.epoch === 0
          ? { rebalanceTimeoutMs: 600_000, subscribedTopicRegex: this.pattern }
          : {},
      },
    );
    if (errorCode !== ErrorCode.NONE) return; // The coordinator is still loading.
    this.epoch = memberEpoch;
    this.owned = assignment?.topicPartitions ?? this.owned;
    for (const id of this.topicIds) this.seen.add(id);
  }
}

async function start() {
  let skippedMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + skippedMs };
  const secured = await SecuredBroker.start({
    "offsets.topic.num.partitions": "1",
    "group.consumer.assignment.interval.ms": "0",
  }, { clock });
  await secured.admin.request(FindCoordinator, 4, { coordinatorKeys: ["g"] });
  const ids = new Map<string, string>();
  const create = async (name: string) =>
    ids.set(name, await createTopic(secured.admin, name, { partitions: 2 }));
  for (const name of ["a-1", "b-1", "hidden"]) await create(name);
  await secured.allow(
    { user: "alice", type: "GROUP", name: "g" },
    { user: "bob", type: "GROUP", name: "g" },
    { user: "alice", name: "a-", pattern: "PREFIXED" },
    { user: "bob", name: "b-", pattern: "PREFIXED" },
  );
  const idsOf = (names: string[]) => names.map((name) => ids.get(name)!).sort();
  return {
    secured,
    create,
    skipRefreshInterval: () => skippedMs += REFRESH_MS,
    /** Sends heartbeats until the first member has exactly these topics. */
    async expect(members: Member[], names: string[]) {
      for (
        let i = 0;
        i < HEARTBEATS_MAX && String(members[0].topicIds) !== String(idsOf(names));
        i++
      ) {
        for (const member of members) await member.heartbeat();
        await sleep(systemClock, 0);
      }
      assertEquals(members[0].topicIds, idsOf(names));
    },
    assertSeen: (member: Member, names: string[]) =>
      assertEquals([...member.seen].sort(), idsOf(names)),
    [Symbol.asyncDispose]: () => secured[Symbol.asyncDispose](),
  };
}

Deno.test("regex subscription: follows new topics, ACL changes and a reload of the coordinator", async () => {
  await using test = await start();
  const { secured } = test;
  const alice = new Member(await secured.as("alice"), "alice", ".*");
  await test.expect([alice], ["a-1"]);

  for (const name of ["a-2", "hidden-2"]) await test.create(name);
  test.skipRefreshInterval();
  await test.expect([alice], ["a-1", "a-2"]);

  await secured.allow({ name: "b-1", operation: "DESCRIBE" });
  test.skipRefreshInterval();
  await test.expect([alice], ["a-1", "a-2", "b-1"]);

  // A revocation does not wait for the refresh interval.
  await secured.allow({ name: "a-1", operation: "DESCRIBE", permission: "DENY" });
  await test.expect([alice], ["a-2", "b-1"]);

  await test.create("a-3");
  await secured.node.restart();
  alice.client = await secured.as("alice");
  test.skipRefreshInterval();
  await test.expect([alice], ["a-2", "a-3", "b-1"]);
  test.assertSeen(alice, ["a-1", "a-2", "a-3", "b-1"]);
});

Deno.test("regex subscription: a member gets no hidden topic from a pattern that was resolved for another", async () => {
  await using test = await start();
  const admin = new Member(test.secured.admin, "admin", "[^_].*");
  await test.expect([admin], ["a-1", "b-1", "hidden"]);
  const alice = new Member(await test.secured.as("alice"), "alice", "[^_].*");
  await test.expect([alice, admin], ["a-1"]);
  await test.create("a-2");
  test.skipRefreshInterval();
  await test.expect([admin, alice], ["a-1", "a-2"]);
  await test.expect([alice, admin], ["a-1", "a-2"]);
  test.assertSeen(alice, ["a-1", "a-2"]);
});

Deno.test("regex subscription: each pattern is resolved with the permissions of its own subscribers", async () => {
  await using test = await start();
  const alice = new Member(await test.secured.as("alice"), "alice", ".*");
  const bob = new Member(await test.secured.as("bob"), "bob", ".+");
  await test.expect([alice], ["a-1"]);
  await bob.heartbeat();
  test.skipRefreshInterval();
  await test.expect([bob, alice], ["b-1"]);
  await test.expect([alice, bob], ["a-1"]);
  test.assertSeen(alice, ["a-1"]);
  test.assertSeen(bob, ["b-1"]);
});

Deno.test("regex subscription: the members get their topics back soon after a rejected heartbeat", async () => {
  await using test = await start();
  const alice = new Member(await test.secured.as("alice"), "alice", ".*");
  await test.expect([alice], ["a-1"]);
  const bob = await test.secured.as("bob");
  const request = { groupId: "g", memberId: "bob", memberEpoch: 1, subscribedTopicRegex: ".*" };
  const { errorCode } = await bob.request(ConsumerGroupHeartbeat, 1, request);
  assertEquals(errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  for (let i = 0; i < 3; i++) await alice.heartbeat();
  test.skipRefreshInterval();
  await test.expect([alice], ["a-1"]);
});

import type { ImageChanges } from "../../../cluster/image/apply.ts";
import {
  EMPTY_IMAGE,
  type PartitionImage,
  type TopicImage,
} from "../../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import { inNextIteration, systemClock } from "../../../lib/async/clock.ts";
import { Scheduler } from "../../../lib/async/scheduler.ts";
import { Channel } from "../../../lib/ipc/channel.ts";
import { memoryPipes } from "../../../lib/ipc/pipe.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { MirroredState } from "../child/mirrored_state.ts";
import { SERVICE_ERRORS } from "../errors.ts";
import type { ChildCalls, StateChange } from "../protocol.ts";
import { StateMirror } from "./state_mirror.ts";

const partition = (leader: number) => ({ leader }) as PartitionImage;

function imageOf(topics: readonly TopicImage[]) {
  return {
    ...EMPTY_IMAGE,
    topicsByName: new Map(topics.map((topic) => [topic.name, topic])),
    topicsById: new Map(topics.map((topic) => [topic.id, topic])),
  };
}

function mirrorOf(topics: readonly TopicImage[]) {
  const [near, far] = memoryPipes();
  const channel = new Channel<ChildCalls>(near, SERVICE_ERRORS);
  const state = new MirroredState({
    version: "",
    nodeId: 1,
    clusterId: "",
    staticConfigs: new Map(),
    authorizer: null,
  });
  const received: StateChange[] = [];
  void channel.serve({});
  void new Channel(far, SERVICE_ERRORS).serve({
    stageChanges(changes: StateChange[]) {
      received.push(...changes);
      state.stage(changes);
    },
    commitChanges: () => state.commit(),
    status() {},
    acknowledge() {},
  });
  const config = new BrokerConfig(new Map());
  const node = {
    image: imageOf(topics),
    config,
    scheduler: new Scheduler(systemClock, inNextIteration),
  };
  const mirror = new StateMirror(channel, node);
  return {
    state,
    config,
    mirror,
    publish(changed: readonly TopicImage[], removed: readonly TopicImage[] = []) {
      const changes = {
        topics: new Set(changed.map(({ id }) => id)),
        removedTopics: new Map(removed.map((topic) => [topic.id, topic])),
        configs: new Set(),
        acls: new Set(),
      };
      mirror.onImage(node.image = imageOf(changed), changes as unknown as ImageChanges);
    },
    /** Returns the number of changes since the last call. */
    async flush() {
      await mirror.sent;
      await channel.call("status");
      return received.splice(0).length;
    },
    [Symbol.dispose]: () => channel.close(),
  };
}

Deno.test("StateMirror: a change to one of 10,000 partitions sends only that partition", async () => {
  const topic = {
    id: "a",
    name: "t",
    partitions: Array.from({ length: 10_000 }, () => partition(1)),
  };
  using fixture = mirrorOf([topic]);
  await fixture.flush();
  const before = fixture.state.topics;
  const changed = { ...topic, partitions: topic.partitions.with(7, partition(2)) };
  fixture.publish([changed]);
  assertEquals(await fixture.flush(), 2);
  assertEquals([fixture.state.topics.get("t"), before.get("t")], [changed, topic]);
});

Deno.test("StateMirror: a topic that is recreated between two updates replaces the old one", async () => {
  const old = { id: "a", name: "t", partitions: [partition(1), partition(1)] };
  const gone = { id: "b", name: "gone", partitions: [partition(1)] };
  using fixture = mirrorOf([old, gone]);
  await fixture.flush();
  const recreated = { id: "c", name: "t", partitions: [partition(3)] };
  fixture.publish([], [old, gone]);
  fixture.publish([recreated]);
  await fixture.flush();
  assertEquals([...fixture.state.topics.values()], [recreated]);
});

Deno.test("StateMirror: dynamic configs arrive without secrets", async () => {
  using fixture = mirrorOf([]);
  const values = { "log.retention.ms": "5", "ssl.key.password": "secret", "unknown": "secret" };
  fixture.config.setDynamic(new Map(Object.entries(values)), new Map());
  fixture.mirror.onConfigChange();
  await fixture.flush();
  assertEquals(fixture.state.config.setKeys, ["log.retention.ms"]);
});

/** Reused rehearsal copies, version limits, wrong prefixes and expiry rules. */
import { TAKEOVER_KEY } from "../../../cluster/image/incarnation.ts";
import { listCheckpoints } from "../../../cluster/remote_restore/checkpoint.ts";
import { verifyStore } from "../../../cluster/remote_restore/verify.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { STORE_KEY } from "../../../storage/remote/layout.ts";
import { restoreNode } from "./restore_node.ts";
import { TieredCluster } from "./tiered_cluster.ts";

const OTHER_URL = { "takhin.remote.url": "file:///dev/null/other" };

for (const copied of ["all", "changed"]) {
  TieredCluster.test(
    `a restore rejects a rehearsal's checkpoint after ${copied} objects were copied again`,
    {},
    async (cluster) => {
      const pii = await cluster.topic("pii");
      await pii.writeAndEvict(11);
      const copy = cluster.clone([]);
      copy.node(1).store = copy.store = cluster.newStore();
      Object.assign(copy.node(1).config, OTHER_URL);
      const first = new Map(cluster.store.objects);
      for (const [key, object] of first) copy.store.objects.set(key, object);
      const verify = async () =>
        (await verifyStore({ io: copy.tiering().io, readsData: false, onStep() {} })).problems;
      for (let rehearsals = 0; rehearsals < 2; rehearsals++) {
        copy.kill();
        await restoreNode(copy, [1]);
        await copy.start(1);
        await copy.runTasks();
      }
      await copy.deleteTopic("pii");
      await copy.runTasks(20);
      assertEquals(await verify(), []);
      const newer = await cluster.topic("newer");
      await newer.writeAndEvict(11);
      cluster.kill();
      for (const [key, object] of cluster.store.objects) {
        const isSkipped = copied === "changed" && first.get(key) === object;
        if (!isSkipped || !copy.store.objects.has(key)) copy.store.objects.set(key, object);
      }
      assert(/rehearsal/.test(`${await verify()}`));
      copy.kill();
      const checkpointKey = (await listCheckpoints(cluster.store.connect())).at(-1)!;
      for (let restores = 0; restores < 2; restores++) {
        await assertRejects(() => restoreNode(copy, [1]), Error, `--checkpoint ${checkpointKey}`);
        await restoreNode(copy, [1], { checkpointKey });
      }
      await copy.start(1);
      await copy.runTasks(20);
      for (const topic of [pii, newer]) await topic.in(copy, 10).assertReadable();
      assertEquals(await verify(), []);
    },
  );
}

TieredCluster.test("heartbeats give no key more than 16 versions", {}, async (cluster) => {
  const { store } = cluster;
  await store.connect().put("heartbeats/0.json", new Uint8Array(1));
  await cluster.runTasks(600);
  const puts = store.requests.filter(({ method }) => method === "PUT");
  assert(puts.length > 35);
  for (const [key, { length }] of Map.groupBy(puts, ({ key }) => key)) {
    assert(length <= (key === STORE_KEY ? 1 : 16), `${key} has ${length} versions`);
  }
  assertEquals(store.keys("heartbeats/").length, 3);
  assert(store.objects.has("heartbeats/0.json"));
});

TieredCluster.test("an empty store needs a takeover once another was used", {}, async (cluster) => {
  const topic = await cluster.topic("t");
  await cluster.runTasks();
  await cluster.stop(1);
  cluster.node(1).store = cluster.store = cluster.newStore();
  Object.assign(cluster.node(1).config, OTHER_URL);
  await cluster.start(1);
  await topic.write(11);
  await cluster.runTasks(20);
  assertEquals(cluster.store.keys(""), []);
  await cluster.untilProblem(new RegExp(`takhin.remote.url.*${TAKEOVER_KEY}=1`));
  await cluster.stop(1);
  cluster.node(1).config[TAKEOVER_KEY] = "1";
  await cluster.start(1);
  await topic.untilEvicted();
  await topic.assertReadable();
});

TieredCluster.test(
  "a new broker with a wrong URL claims no store",
  { nodes: 3 },
  async (cluster) => {
    await cluster.stop(3);
    cluster.node(3).wipe();
    const wrong = cluster.node(3).store = cluster.newStore();
    Object.assign(cluster.node(3).config, OTHER_URL);
    await cluster.start(3);
    await cluster.runTasks(20);
    assertEquals(wrong.keys(""), []);
  },
);

TieredCluster.test("expired checkpoints and store.json are written again", {}, async (cluster) => {
  const store = cluster.store.connect();
  await cluster.runTasks();
  await store.delete([STORE_KEY, ...await listCheckpoints(store)]);
  await cluster.runTasks(130);
  const rewritten = await listCheckpoints(store);
  assertEquals(rewritten.length, 2);
  await cluster.runTasks(130);
  assertEquals(await listCheckpoints(store), rewritten);
});

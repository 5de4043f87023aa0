import { assertEquals } from "../../lib/testing/assert.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import { keepingLocally, tiered, TieredReplica, UNCLEAN } from "../testing/tiered_replica.ts";
import { HOUR_MS, INTERVAL_MS, request, succeeded } from "../testing/tiering_node.ts";

const MANIFEST_READ = request("GET", MANIFEST_NAME);
const MANIFEST_WRITE = request("PUT", MANIFEST_NAME);
const UPLOAD = request("PUT", ".data");
const UNAVAILABLE = { failBefore: "unavailable" } as const;
const UNDELAYED = { config: { fileDeleteDelayMs: 0 } };

Deno.test("LeaderWork: an election reads the manifest once, and an idle leader makes no request", async () => {
  const replica = await TieredReplica.leading("a");
  const { prefix } = replica;
  const requests = await replica.requestsOf(() => replica.lead(1));
  assertEquals(requests, [`GET ${prefix}${MANIFEST_NAME}`, `LIST ${prefix}`]);
  await replica.tick();
  replica.produce("b");
  await replica.tick();
  assertEquals(await replica.requestsOf(() => replica.tick(INTERVAL_MS)), []);
  assertEquals(await replica.requestsOf(() => replica.follow(2)), []);
  assertEquals([replica.logger.lines, replica.holdChanges], [[], 0]);
});

Deno.test("LeaderWork: uploads the active segment once it is committed and its lag ends, and fsyncs it first", async () => {
  const replica = new TieredReplica("", { config: tiered({ lagMs: 2 * INTERVAL_MS }) });
  await replica.lead(0);
  assertEquals(replica.tier.isDone, false);
  replica.produce("a");
  await replica.lead(0, { isr: [1, 2] });
  replica.produce("b");
  await replica.tick(INTERVAL_MS - 1);
  replica.expect("ab", "");
  await replica.tick(1);
  replica.expect("ab", "a");
  assertEquals([replica.log.durableOffset, replica.manifest.version], [2, 2]);
});

Deno.test("LeaderWork: only inherited records count as waiting since their timestamp", async () => {
  for (const isInherited of [true, false]) {
    const replica = new TieredReplica("", { config: tiered({ lagMs: HOUR_MS }) });
    replica.clock.advance(HOUR_MS);
    if (isInherited) replica.logs.append(replica.log, "a");
    const election = replica.lead(1);
    if (!isInherited) replica.produce("a");
    await election;
    await replica.tick();
    replica.expect("a", isInherited ? "a" : "");
  }
});

Deno.test("LeaderWork: a failed manifest write repeats no upload, and evicts nothing until it is resolved", async () => {
  for (const [fault, stored] of [[UNAVAILABLE, "a"], [{ failAfter: true }, "ab"]] as const) {
    const replica = await TieredReplica.leading("a", { config: keepingLocally(0) });
    replica.store.once(MANIFEST_WRITE, fault);
    replica.replicate("b");
    await replica.tick();
    await replica.tick();
    replica.expect("-b", stored, "tiering: unavailable");
    await replica.tick(INTERVAL_MS);
    replica.expect("--", "ab");
    assertEquals(replica.counts.copyRequests, 2);
  }
});

Deno.test("LeaderWork: failing deletions do not stop uploads, and the reverse", async () => {
  const cases = [[request("DELETE"), ".bcde", 5], [UPLOAD, ".", 0]] as const;
  for (const [isFailing, stored, objects] of cases) {
    const replica = await TieredReplica.leading("a", UNDELAYED);
    for (let i = 0; i < 10; i++) replica.store.once(isFailing, UNAVAILABLE);
    replica.log.raiseLogStart(1);
    replica.replicate("bcde");
    await replica.tick();
    await replica.tick(INTERVAL_MS);
    replica.expect(".bcde", stored, "tiering: unavailable");
    assertEquals(replica.objectKeys.length, objects);
    assertEquals(replica.counts.deleteErrors > 0, objects > 0);
  }
});

Deno.test("LeaderWork: uploads, but deletes nothing, while a twin is running", async () => {
  const replica = await TieredReplica.leading("a", UNDELAYED);
  await replica.startTwin();
  replica.log.raiseLogStart(1);
  replica.replicate("b");
  await replica.tick(INTERVAL_MS);
  replica.expect(".b", "ab");
  await replica.tick(INTERVAL_MS);
  replica.expect(".b", ".b");
});

Deno.test("LeaderWork: lists no upload after losing its leadership, its log or its node", async () => {
  const changes: ((replica: TieredReplica) => unknown)[] = [
    (replica) => replica.follow(1),
    ({ log }) => log.takeOffline(new Error("disk failure")),
    ({ tier }) => tier.stop(),
  ];
  for (const change of changes) {
    const replica = new TieredReplica("a");
    const upload = replica.store.hold(UPLOAD);
    await replica.lead(0);
    await change(replica);
    upload.release();
    await replica.settle();
    assertEquals(await replica.requestsOf(() => replica.tick()), []);
    assertEquals([replica.manifest.endOffset, replica.conditions], [0, []]);
  }
});

Deno.test("LeaderWork: the failure of an abandoned upload is not a problem", async () => {
  const changes: ((replica: TieredReplica) => unknown)[] = [
    (replica) => replica.lead(1),
    ({ log }) => log.takeOffline(new Error("disk failure")),
  ];
  for (const change of changes) {
    const replica = new TieredReplica("a");
    replica.store.once(UPLOAD, { delayMs: 1, ...UNAVAILABLE });
    await replica.lead(0);
    await change(replica);
    await replica.settle(1);
    assertEquals(replica.conditions, []);
  }
});

Deno.test("LeaderWork: retries a conflict immediately, but backs off after three in a row", async () => {
  for (const [conflicts, ...conditions] of [[2], [3, "held", "tiering: failed"]] as const) {
    const replica = new TieredReplica("");
    for (let i = 0; i < conflicts; i++) {
      replica.store.once(MANIFEST_WRITE, { failBefore: "conflict" });
    }
    await replica.lead(1, UNCLEAN);
    replica.expect("", "", ...conditions);
  }
});

Deno.test("LeaderWork: evicts by its last manifest during an outage, but not once the store contradicts it", async () => {
  const cases: [(replica: TieredReplica) => unknown, local: string, ...conditions: string[]][] = [
    [({ store }) => store.once(MANIFEST_READ, UNAVAILABLE), "--c", "tiering: unavailable"],
    [(replica) => replica.editManifest({ endOffset: 0 }), "-bc", "tiering: missing"],
    [
      (replica) => replica.editManifest({ writer: { generation: 0, leaderEpoch: 1 } }),
      "-bc",
      "read-only",
      "tiering: conflict",
    ],
  ];
  for (const [change, local, ...conditions] of cases) {
    const replica = await TieredReplica.leading("ab", { config: keepingLocally(1) });
    replica.configure(tiered());
    await replica.tick();
    change(replica);
    replica.store.once(MANIFEST_WRITE, { failBefore: "conflict" });
    replica.replicate("c");
    await replica.tick();
    replica.configure(keepingLocally(0));
    await replica.tick();
    replica.expect(local, "ab", ...conditions);
  }
});

Deno.test("LeaderWork: a diverged leader stays read-only during an outage, until a takeover", async () => {
  const peer = await TieredReplica.leading("a");
  const replica = await TieredReplica.leading("1x", { peer });
  replica.store.once(MANIFEST_READ, UNAVAILABLE);
  await replica.tick(INTERVAL_MS);
  replica.expect("x", "a", "read-only", "tiering: unavailable");
  replica.image = succeeded(replica.image, "takeover");
  await replica.tick(HOUR_MS);
  replica.expect("x", "x");
  assertEquals(replica.objectKeys.length, 2, "the other cluster's object is retained");
});

Deno.test("LeaderWork: a running leader compares its log again in a new generation", async () => {
  const replica = await TieredReplica.leading("a");
  replica.image = succeeded(replica.image, "takeover");
  replica.replicate("b");
  await replica.tick(HOUR_MS);
  replica.expect("ab", "ab");
  assertEquals(replica.manifest.cuts, [{ generation: 1, offset: 1 }]);
});

Deno.test("LeaderWork: replaces a lost manifest from memory only if it has evicted records", async () => {
  const cases = [[keepingLocally(0), "-", 1], [tiered(), "a", 2]] as const;
  for (const [config, local, uploads] of cases) {
    const replica = await TieredReplica.leading("a", { config });
    if (local === "-") await replica.lead(1);
    replica.store.objects.delete(replica.prefix + MANIFEST_NAME);
    await replica.tick();
    replica.expect(local, "a", "checking: missing");
    await replica.tick();
    replica.expect(local, "a");
    assertEquals(replica.counts.copyRequests, uploads);
  }
});

Deno.test("LeaderWork: only a held leader bypasses the queue of manifest reads", async () => {
  const replica = new TieredReplica("a");
  for (let i = 0; i < 16; i++) void replica.context.loads.run(() => new Promise(() => {}));
  await replica.lead(1, UNCLEAN);
  replica.expect("a", "a");
  assertEquals(await replica.requestsOf(() => replica.lead(2)), []);
});

Deno.test("LeaderWork: after tiered storage is disabled, it is done once no object can be left", async () => {
  for (const [epoch, delayMs] of [[0, 60_000], [1, 60 * INTERVAL_MS]]) {
    const replica = await TieredReplica.leading("ab", { config: keepingLocally(1) });
    await replica.lead(epoch);
    replica.configure({ remote: null });
    for (const ms of [0, delayMs - 1, 1]) {
      assertEquals(replica.tier.isDone, false);
      await replica.tick(ms);
    }
    replica.expect(".b", "");
    assertEquals([replica.tier.isDone, replica.objectKeys], [true, []]);
  }
});

Deno.test("LeaderWork: is not done while its last scan fails", async () => {
  const replica = await TieredReplica.leading("a", UNDELAYED);
  replica.store.once(request("LIST", replica.prefix), UNAVAILABLE);
  replica.configure({ remote: null });
  await replica.settle();
  assertEquals([replica.tier.isDone, replica.objectKeys], [false, []]);
  assertEquals(await replica.requestsOf(() => replica.tick()), [], "nothing is audited");
});

Deno.test("LeaderWork: disabling and enabling tiered storage replaces a diverged copy", async () => {
  const peer = await TieredReplica.leading("a");
  const replica = await TieredReplica.leading("1x", { peer });
  for (const [config, stored] of [[{ remote: null }, ""], [tiered(), "x"]] as const) {
    replica.configure(config);
    await replica.settle();
    replica.expect("x", stored);
  }
});

Deno.test("LeaderWork: enabling tiered storage again fences a late write that would empty the manifest", async () => {
  const replica = await TieredReplica.leading("a");
  replica.store.once(MANIFEST_WRITE, { applyLater: 1 });
  for (const config of [{ remote: null }, keepingLocally(0)]) {
    replica.configure(config);
    await replica.settle();
  }
  await replica.settle(1);
  replica.expect("-", "a");
});

Deno.test("LeaderWork: enabling tiered storage again writes no manifest for an empty log", async () => {
  const replica = await TieredReplica.leading("");
  for (const config of [{ remote: null }, tiered()]) replica.configure(config);
  await replica.settle();
  assertEquals(replica.store.keys(replica.prefix), []);
});

Deno.test("LeaderWork: an object that could not be listed yet is not deleted as an orphan", async () => {
  const replica = await TieredReplica.leading("ab");
  replica.store.objects.delete(replica.objectKeys[0]);
  await replica.writePage();
  await replica.lead(1);
  const upload = replica.store.hold(UPLOAD);
  await replica.tick();
  replica.store.once(request("GET", ".page"), UNAVAILABLE);
  upload.release();
  await replica.settle();
  await replica.settle(INTERVAL_MS);
  replica.expect("ab", "ab", "checking: missing");
  assertEquals(replica.counts.copyRequests, 3);
  assertEquals(replica.objectKeys.length, 2, "the unlisted page is deleted");
});

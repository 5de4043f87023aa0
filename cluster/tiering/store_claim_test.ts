import { runToCompletion } from "../../lib/async/steps.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../lib/testing/assert.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { encodeDocument } from "../../storage/remote/document.ts";
import { readHeartbeat } from "../../storage/remote/heartbeats.ts";
import { STORE_KEY, TWIN_KEY } from "../../storage/remote/layout.ts";
import type { StoreOwner } from "../../storage/remote/store_owner.ts";
import { incarnationOf } from "../image/incarnation.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../image/metadata_image.ts";
import { checkpointKey, encodeCheckpoint } from "../remote_restore/checkpoint.ts";
import {
  committed,
  elected,
  firstImage,
  HEARTBEAT_MS,
  HOUR_MS,
  type NodeOptions,
  request,
  succeeded,
  TieringNode,
} from "../testing/tiering_node.ts";

const FIRST = firstImage();
const ADVANCED = committed(FIRST);
const SECOND = elected(ADVANCED, "second");
/** A copy that was taken before `ADVANCED`. */
const FORK = elected(FIRST, "fork");
const TAKEOVER = succeeded(FIRST, "takeover");

const VALID_MS = 2.5 * HEARTBEAT_MS;
const CLAIMED = /^claimed$/;
const WAITED = /^claimed after a wait$/;
const ROLLED_BACK = /rolled back or copied/;

/** Checks the store. Returns the error message if the claim fails. */
async function claim(node: TieringNode): Promise<string> {
  const outcome = node.context.claim.renew().then(() => "claimed", ({ message }) => message);
  const suffix = await node.endWait() ? " after a wait" : "";
  return await outcome + suffix;
}

async function owner(options?: NodeOptions): Promise<TieringNode> {
  const node = new TieringNode(options);
  assertMatch(await claim(node), CLAIMED);
  return node;
}

const restarted = (peer: TieringNode, options?: NodeOptions) =>
  new TieringNode({ peer, files: peer.logs.files.copy(), ...options });

const storedTimeline = (node: TieringNode) =>
  node.document<StoreOwner>(STORE_KEY)?.history?.timelines.at(-1)?.id;

function putCheckpoint({ context: { io } }: TieringNode, image: MetadataImage) {
  const key = checkpointKey(incarnationOf(image)!.generation, image.offset);
  return io.put(key, runToCompletion(encodeCheckpoint(image, KEYLESS, 0)));
}

function editOwner(node: TieringNode, changes: Partial<StoreOwner>) {
  const content = { ...node.document<StoreOwner>(STORE_KEY), ...changes };
  return node.context.io.put(STORE_KEY, encodeDocument(content));
}

Deno.test("StoreClaim: stores a new timeline, and waits first if the node may be a copy", async () => {
  const cases: [stored: MetadataImage, NodeOptions, RegExp, timeline: string][] = [
    [FIRST, { image: ADVANCED, hasCrashed: true }, CLAIMED, "first"],
    [SECOND, { image: FIRST, hasCrashed: true }, CLAIMED, "second"],
    [FIRST, { image: SECOND }, CLAIMED, "second"],
    [FIRST, { image: SECOND, hasCrashed: true }, WAITED, "second"],
    [FIRST, { image: TAKEOVER }, WAITED, "takeover"],
  ];
  for (const [image, options, outcome, timeline] of cases) {
    const node = new TieringNode({ peer: await owner({ image }), ...options });
    assertMatch(await claim(node), outcome);
    assertEquals(storedTimeline(node), timeline);
  }
});

Deno.test("StoreClaim: a running broker follows a controller election, unless that has lost a heartbeat's offset", async () => {
  for (const [image, outcome] of [[SECOND, CLAIMED], [FORK, ROLLED_BACK]] as const) {
    const node = await owner({ hasCrashed: true });
    await new TieringNode({ peer: node, image: ADVANCED }).context.claim.beat();
    node.image = image;
    assertMatch(await claim(node), outcome);
  }
});

Deno.test("StoreClaim: a heartbeat during the wait excludes a copy, even after the owner has stopped", async () => {
  for (const image of [FORK, TAKEOVER]) {
    const peer = await owner();
    const copy = new TieringNode({ peer, image, hasCrashed: true });
    void copy.context.claim.renew();
    await copy.settle();
    peer.commit();
    await peer.context.claim.beat();
    assertMatch(await claim(copy), ROLLED_BACK);
    await copy.settle(HOUR_MS);
    assertMatch(await claim(copy), ROLLED_BACK);
    assertEquals(storedTimeline(peer), "first");
  }
});

Deno.test("StoreClaim: the wait ends with a claim if the same cluster writes store.json, or if that is lost", async () => {
  const changes = [
    (peer: TieringNode) => owner({ peer }),
    ({ store }: TieringNode) => store.objects.delete(STORE_KEY),
  ];
  for (const change of changes) {
    const node = new TieringNode({ peer: await owner(), image: SECOND, hasCrashed: true });
    void node.context.claim.renew();
    await node.settle();
    await change(node);
    assertMatch(await claim(node), WAITED);
    assertEquals(storedTimeline(node), "second");
  }
});

Deno.test("StoreClaim: a rejected cluster writes only a notice, and retains its divergence across a restart", async () => {
  const cases: [stored: MetadataImage, RegExp, isDiverged: boolean, written: string[]][] = [
    [firstImage("other"), /belongs to an earlier cluster with the same/, false, []],
    [TAKEOVER, /has taken it over.*generation=2/, true, []],
    [ADVANCED, /rolled back.*generation=1/, true, [`PUT ${TWIN_KEY}`]],
  ];
  for (const [image, message, isDiverged, written] of cases) {
    const node = new TieringNode({ peer: await owner({ image }), image: FORK });
    const requests = await node.requestsOf(async () => assertMatch(await claim(node), message));
    assertEquals(requests.filter((each) => each.startsWith("PUT")), written);
    for (const { context } of [node, restarted(node)]) {
      assertEquals([context.claim.divergence !== null, context.claim.hasTwin], [isDiverged, false]);
    }
  }
});

Deno.test("StoreClaim: the owner has a twin until its notice expires, and a takeover ends the divergence", async () => {
  const peer = await owner({ image: ADVANCED });
  const twin = new TieringNode({ peer, image: FORK });
  await claim(twin);
  for (const [ms, hasTwin] of [[0, true], [VALID_MS - 1, true], [1, false]] as const) {
    await peer.settle(ms);
    await claim(peer);
    assertEquals(peer.context.claim.hasTwin, hasTwin);
  }
  twin.image = succeeded(FORK, "takeover");
  assertMatch(await claim(twin), WAITED);
  for (const { context } of [twin, restarted(twin)]) assertEquals(context.claim.divergence, null);
});

Deno.test("StoreClaim: reuses a failure for a second, and a success until the heartbeat timeout or a new generation", async () => {
  const node = new TieringNode();
  const { claim } = node.context;
  const requestsAfter = async (ms: number) => {
    await node.settle(ms);
    return await node.requestsOf(() => Promise.allSettled([claim.require(), claim.require()]));
  };
  const check = [`GET ${STORE_KEY}`, `GET ${TWIN_KEY}`];
  node.store.isDown = true;
  assertEquals([await requestsAfter(0), await requestsAfter(999)], [check, []]);
  node.store.isDown = false;
  assert((await requestsAfter(1)).includes(`PUT ${STORE_KEY}`));
  assertEquals([await requestsAfter(VALID_MS - 1), await requestsAfter(1)], [[], check]);
  await requestsAfter(HOUR_MS);
  node.image = TAKEOVER;
  assertEquals(await claim.require(), { lineage: "lineage", generation: 1 });
});

Deno.test("StoreClaim: writes a heartbeat only for a position that the store lacks", async () => {
  const node = new TieringNode();
  const latest = async () => (await readHeartbeat(node.context.io, 0))?.history?.offset;
  for (const [image, offset] of [[FIRST], [FIRST], [{ ...FIRST, offset: 40 }, 40]] as const) {
    node.image = image;
    await node.context.claim.beat();
    assertEquals(await latest(), offset);
  }
  const { context } = new TieringNode({ peer: node, image: ADVANCED });
  const requests = await node.requestsOf(() => context.claim.beat());
  assertEquals(requests.filter((each) => /^PUT (heartbeats|store)/.test(each)), []);
  node.image = elected(node.image, "second");
  await node.context.claim.beat();
  assertEquals([storedTimeline(node), await latest()], ["second", 40]);
});

Deno.test("StoreClaim: tries five times if store.json changes, and reports other failures", async () => {
  const cases = [
    ["PUT", "conflict", 4, CLAIMED],
    ["PUT", "conflict", 5, /keeps changing/],
    ["PUT", "unavailable", 1, /injected fault\)$/],
    ["GET", "unavailable", 1, /injected fault\)$/],
    ["GET", "corrupt", 1, /delete it to have it rebuilt/],
  ] as const;
  for (const [method, failBefore, count, outcome] of cases) {
    const node = new TieringNode();
    for (let i = 0; i < count; i++) node.store.once(request(method, STORE_KEY), { failBefore });
    assertMatch(await claim(node), outcome);
    assertEquals(storedTimeline(node), outcome === CLAIMED ? "first" : undefined);
  }
});

Deno.test("StoreClaim: does not claim a store that ignores conditional writes", async () => {
  const { store, context } = new TieringNode();
  store.ignoresConditions = true;
  await assertRejects(() => context.claim.require(), StoreError);
  assertEquals(store.keys(STORE_KEY), []);
});

Deno.test("StoreClaim: a copied broker may join a stored timeline, but needs a takeover to store one", async () => {
  const at = (host: string, image: MetadataImage) => {
    const endPoints = [{ name: "PLAINTEXT", host, port: 9092, securityProtocol: 0 }];
    return committed(image, metadataRecord("RegisterBrokerRecord", 0, { brokerId: 1, endPoints }));
  };
  const original = at("production.test", SECOND);
  const copied = at("staging.test", original);
  const cases: [NodeOptions, RegExp][] = [
    [{ image: elected(copied, "third") }, /a copy of the one that used \/data at production/],
    [{ image: elected(copied, "third"), url: "file:///copy" }, CLAIMED],
    [{ image: elected(original, "third") }, CLAIMED],
    [{ image: copied }, CLAIMED],
    [{ image: at("staging.test", FIRST) }, CLAIMED],
    [{ image: succeeded(copied, "takeover") }, WAITED],
  ];
  for (const [options, outcome] of cases) {
    const node = restarted(await owner({ image: original }), options);
    assertMatch(await claim(node), outcome);
    const isClaimed = outcome === CLAIMED || outcome === WAITED;
    assertEquals(restarted(node).context.claim.divergence === null, isClaimed);
  }
});

Deno.test("StoreClaim: claims a store without an owner only if the cluster uses no other", async () => {
  const { files } = (await owner()).logs;
  const isUsed = /has already used one/;
  const cases: [NodeOptions, keys: string[], RegExp][] = [
    [{ image: EMPTY_IMAGE }, [], /has not enabled tiered storage/],
    [{ image: elected(FIRST, "second", 1234) }, [], /controller has another object store/],
    [{ image: firstImage("restored", 1) }, [], isUsed],
    [{ files }, [], isUsed],
    [{ files }, ["topics/a"], CLAIMED],
    [{ files, url: "file:///other" }, ["topics/a"], isUsed],
    [{ files, image: succeeded(FIRST, "recovery") }, [], isUsed],
    [{ files, image: TAKEOVER }, [], CLAIMED],
    [{ files, image: firstImage("other") }, [], CLAIMED],
  ];
  for (const [options, keys, outcome] of cases) {
    const node = new TieringNode({ ...options, files: options.files?.copy() });
    node.putObjects(...keys);
    assertMatch(await claim(node), outcome);
  }
});

Deno.test("StoreClaim: a restored cluster completes store.json, and replaces it if it is lost", async () => {
  const node = new TieringNode({ image: elected(firstImage("lineage", 1), "restored") });
  const original = { generation: 0, offset: 7, rehearsedGeneration: 0 };
  await putCheckpoint(node, SECOND);
  for (let restores = 0; restores < 2; restores++) {
    await editOwner(node, { lineage: "lineage", generation: 1, original, history: undefined });
    assertMatch(await claim(node), CLAIMED);
    const { history, original: kept } = node.document<StoreOwner>(STORE_KEY)!;
    assertEquals([history?.offset, kept], [node.image.offset, original]);
  }
  node.store.objects.clear();
  assertMatch(await claim(node), CLAIMED);
  assertEquals(storedTimeline(node), "restored");
});

Deno.test("StoreClaim: the newest checkpoint excludes a copy if store.json is lost or outdated", async () => {
  const changes = [
    () => {},
    (node: TieringNode) => node.store.objects.delete(STORE_KEY),
    (node: TieringNode) => editOwner(node, { history: undefined }),
  ];
  for (const change of changes) {
    const peer = await owner();
    await putCheckpoint(peer, ADVANCED);
    await change(peer);
    assertMatch(await claim(new TieringNode({ peer, image: FORK })), ROLLED_BACK);
    await owner({ peer, image: SECOND });
  }
});

Deno.test("StoreClaim: a checkpoint of another history, or a corrupt one, does not override store.json", async () => {
  const peer = await owner({ image: ADVANCED });
  const claimAgain = () => claim(new TieringNode({ peer }));
  await putCheckpoint(peer, ADVANCED);
  peer.store.once(request("GET", ".checkpoint"), { failBefore: "unavailable" });
  assertMatch(await claimAgain(), CLAIMED, "only a newer checkpoint is read");
  await putCheckpoint(peer, committed(FORK));
  assertMatch(await claimAgain(), /injected fault/);
  assertMatch(await claimAgain(), CLAIMED);
  peer.putObjects(checkpointKey(0, 99));
  assertMatch(await claimAgain(), CLAIMED);
  peer.store.objects.delete(STORE_KEY);
  assertMatch(await claimAgain(), /checkpoint is corrupt/);
});

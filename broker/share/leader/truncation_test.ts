import { NODE } from "../../../cluster/testing/test_replicas.ts";
import { AcknowledgeType } from "../../../coordinator/share/partition/acknowledgements.ts";
import { decodeLogEpoch, encodeLogEpoch } from "../../../coordinator/share/persister.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ack, KEY, MEMBER, ShareNode } from "../testing/share_node.ts";
import type { LeaderPartition } from "./leader_partition.ts";

const OFFSETS = [0, 1, 2, 3, 4];

/** Returns the offsets that are delivered, and accepts all but one. */
async function consume(node: ShareNode, source: LeaderPartition, except = -1): Promise<number[]> {
  const offsets = OFFSETS.map(() => node.acquire(source)).filter((each) =>
    typeof each === "number"
  );
  for (const offset of offsets.filter((each) => each !== except)) {
    await node.outcome(source.loaded!.acknowledge(MEMBER, ack(offset, AcknowledgeType.ACCEPT)));
  }
  return offsets;
}

async function consumed(except?: number): Promise<ShareNode> {
  const node = new ShareNode({ records: 4 });
  await consume(node, await node.open(), except);
  return node;
}

/** Elects a leader whose log ends at `endOffset`, and then grows to all of `OFFSETS`. */
async function failOver(node: ShareNode, endOffset = OFFSETS.length): Promise<void> {
  const { log } = node.partition();
  node.elect(-1);
  await node.outcome(log.truncateTo(endOffset));
  node.elect(NODE);
  await node.settle();
  for (const _ of OFFSETS.slice(endOffset)) node.storage.append("t", "new");
}

const rewinds = (node: ShareNode) => node.warnings.filter((line) => /truncated/.test(line)).length;

Deno.test("share truncation: exactly the unfinished and the new records are delivered", async () => {
  for (const unfinished of [-1, 0, 2]) {
    for (const end of OFFSETS) {
      const node = await consumed(unfinished);
      const expected = OFFSETS.filter((each) => each >= end || each === unfinished);
      await failOver(node, end);
      await node.open();
      const { startOffset, deliveryCompleteCount } = await node.persister.readSummary(KEY);
      assertEquals(OFFSETS.length - startOffset - deliveryCompleteCount, expected.length, "lag");
      await failOver(node);
      assertEquals(await consume(node, await node.open()), expected);
      assertEquals(rewinds(node), end < 4 ? 1 : 0);
    }
  }
});

Deno.test("share truncation: a rewind survives failed loads, and undoes nothing if it is repeated", async () => {
  const node = await consumed();
  const { persister, persister: { write } } = node;
  await failOver(node, 2);
  persister.write = () => Promise.reject(new KafkaError("NOT_COORDINATOR"));
  // One of these fences is stored as a snapshot.
  for (let i = 0; i < 11; i++) {
    assertEquals((await node.open()).failure?.errorName, "COORDINATOR_NOT_AVAILABLE");
    node.elect(NODE);
  }
  persister.write = write;
  const source = await node.open();
  const rewind = persister.writes.at(-1)!.update;
  assertEquals(await consume(node, source), [2, 3, 4]);
  const state = persister.stateOf(KEY);
  await persister.write(KEY, rewind);
  assertEquals(persister.stateOf(KEY), state);
});

const WITHOUT_TRUNCATION: Record<string, (node: ShareNode) => Promise<unknown>> = {
  "a re-election and a delayed write": async (node) => {
    await consume(node, await node.open());
    await node.persister.write(KEY, node.persister.writes[0].update);
  },
  "an offset reset": (node) => node.persister.initialize(KEY, 2, 5),
  "an offset reset beyond the log end": async (node) => {
    await node.persister.initialize(KEY, 2, 9);
    await failOver(node);
    await node.outcome((await node.open()).renewLease(0));
  },
  "a write by an older version": ({ persister }) =>
    persister.write(KEY, {
      ...persister.writes[0].update,
      startOffset: 5,
      unknownTaggedFields: undefined,
    }),
  "retention of the whole epoch": async (node) => {
    (await node.open()).close();
    node.partition().deleteRecords(5);
  },
};

for (const [name, change] of Object.entries(WITHOUT_TRUNCATION)) {
  Deno.test(`share truncation: no rewind follows ${name}`, async () => {
    const node = await consumed();
    node.elect(NODE);
    node.storage.append("t", "4");
    await change(node);
    await failOver(node);
    assertEquals([await consume(node, await node.open()), rewinds(node)], [[], 0]);
  });
}

Deno.test("share truncation: the log epoch has a stable format, and a short field is ignored", () => {
  const field = (...bytes: number[]) => ({
    unknownTaggedFields: [{ tag: 15_902, data: Uint8Array.from(bytes) }],
  });
  assertEquals(encodeLogEpoch(0x01020384, true), field(1, 2, 3, 0x84, 1));
  assertEquals(decodeLogEpoch(field(1, 2, 3, 0x84, 0)), { epoch: 0x01020384, isRewind: false });
  assertEquals(decodeLogEpoch(field(1, 2, 3, 4)).epoch, -1);
});

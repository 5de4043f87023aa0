import { assertEquals } from "../../../lib/testing/assert.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import type { TopicMetadata } from "../../cluster.ts";
import { type CheckContext, Findings } from "./findings.ts";
import { checkMessageFormats } from "./message_formats.ts";

/** The magic byte and size of each topic's first batch. The source never returns that of `tiered`. */
const BATCHES: Record<string, [number, number]> = {
  v2: [2, 99],
  v0: [0, 99],
  large: [1, 3e6],
  tiered: [2, Infinity],
};

interface Request {
  readonly topics: { name: string; topic: string; partitions: { partitionMaxBytes: number }[] }[];
}

function respond(_node: unknown, api: { name: string }, { topics }: Request): object {
  const partition = { partitionIndex: 0, errorCode: 0, offset: 7, highWatermark: 9 };
  if (api.name === "ListOffsets") {
    return { topics: topics.map(({ name }) => ({ name, partitions: [partition] })) };
  }
  const responses = topics.map(({ topic, partitions: [{ partitionMaxBytes }] }) => {
    const [magic, size] = BATCHES[topic];
    const records = new Uint8Array(size > partitionMaxBytes ? 0 : size).fill(magic, 16, 17);
    return { topic, partitions: [{ ...partition, records }] };
  });
  return { errorCode: 0, responses };
}

Deno.test("checkMessageFormats() blocks old batches of any size, and warns if it gets no batch", async () => {
  const topics = Object.keys(BATCHES).map((name) => ({
    name,
    topicId: ZERO_UUID,
    partitions: [{ partitionIndex: 0, leaderId: 1 }],
  })) as TopicMetadata[];
  const findings = new Findings();
  const source = { metadata: () => ({ topics }), sendToNode: respond };
  await checkMessageFormats(
    { findings, source, sourceNodes: [{ id: 1 }] } as unknown as CheckContext,
    topics,
  );
  assertEquals(findings.blockers.map(({ resource }) => resource), ["v0", "large"]);
  assertEquals(findings.warnings.map(({ resource }) => resource), ["tiered"]);
});

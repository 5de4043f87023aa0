import { MIRROR_STATES } from "../../config/mirror/model.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { newMirrorTopic } from "../mirror/state_records.ts";
import { highestOwnProducerId, restoredMirrorTopic } from "./restored_mirror.ts";

const TOPIC = newMirrorTopic(EMPTY_IMAGE, {
  sourceClusterId: "source",
  sourceTopicId: null,
  baseEpoch: 0,
});
const LOGS = { endOffsets: [3, 9], isCompacted: false, hasGaps: false };

Deno.test("restoredMirrorTopic() retains every state but an unforced seal", () => {
  for (const state of MIRROR_STATES) {
    for (const isForced of [false, true]) {
      const restored = restoredMirrorTopic(
        { ...TOPIC, state, isForced, promotionOffsets: [] },
        LOGS,
      );
      assertEquals(restored.state, state === "sealed" && !isForced ? "mirroring" : state);
      assertEquals([restored.revision, restored.unverified], [0, null]);
    }
  }
});

Deno.test("restoredMirrorTopic() accounts for the records that the backup lacks", () => {
  assert(restoredMirrorTopic(TOPIC, { ...LOGS, hasGaps: true }).unverified);
  assert(restoredMirrorTopic(TOPIC, { ...LOGS, isCompacted: true }).unverified);
  const promoted = restoredMirrorTopic(
    { ...TOPIC, state: "promoted", promotionOffsets: [5, 5] },
    LOGS,
  );
  assertEquals(promoted.promotionOffsets, [3, 5]);
});

Deno.test("highestOwnProducerId() covers local IDs, and stays out of a source's range", () => {
  const random = new SeededRandom(1);
  assertEquals(highestOwnProducerId(7, 2 ** 50, random), 2 ** 50);
  assertEquals(highestOwnProducerId(2 ** 49, 2 ** 49 + 7, random), 2 ** 49 + 7);
  const id = highestOwnProducerId(2 ** 49, Number.MAX_SAFE_INTEGER, random);
  assert(id >= 2 ** 49 && id < 2 ** 50);
});

import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { RestoredTopic } from "../../cluster/image/restore_point.ts";
import { CONNECT_CONFIGS_TOPIC, CONNECT_OFFSETS_TOPIC } from "../../config/internal_topics.ts";
import { FatalError } from "../../connect/data/errors.ts";
import { OffsetPartition, offsetRecord, outputRecord } from "../../connect/store/offset_records.ts";
import { imageOf, topicImage } from "../../coordinator/testing/images.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { checkRestoredConnector, checkRestoredSource } from "./restore_checks.ts";

const OFFSET = offsetRecord("c", { partition: {}, offset: { n: 1 } });

/** Returns the message that stops the connector `c`, or an empty string. */
function verdict(
  restored: TextRecord[],
  topic: Partial<RestoredTopic>,
  later: TextRecord[] = [],
): string {
  const stored = new OffsetPartition();
  [...restored, ...later].forEach((record, position) => stored.apply(record, position));
  const topics = [
    { name: CONNECT_OFFSETS_TOPIC, id: "offsets", endOffsets: [restored.length] },
    { name: "a-1", id: "a", endOffsets: [], ...topic },
  ];
  try {
    checkRestoredSource({ id: "r", isCopy: false, topics }, "offsets", stored, "c");
    return "";
  } catch (error) {
    if (error instanceof FatalError) return error.message;
    throw error;
  }
}

Deno.test("a restored source resumes only if its partitions have exactly its restored commits", () => {
  const outcomes = new Set<string>();
  for (const seed of seeds(200, 0)) {
    const random = new SeededRandom(seed);
    const ends = [0, 0];
    const commits = [0, 1, random.below(2), random.below(2), random.below(2)].map((partition) => {
      const end = ends[partition] + 1 + random.below(3);
      ends[partition] = end + 1;
      return { records: [OFFSET, outputRecord("c", 0, `a-1-${partition}`, end)], ends: [...ends] };
    });
    const restored = commits.slice(0, 2 + random.below(4));
    const endOffsets = ends.map((_, partition) => commits[random.below(5)].ends[partition]);
    const signs = restored.at(-1)!.ends.map((end, i) => Math.sign(endOffsets[i] - end));
    const message = verdict(restored.flatMap(({ records }) => records), { endOffsets });
    const reported = signs.map((_, i) =>
      Number(message.includes(`a-1-${i} may get`)) - Number(message.includes(`a-1-${i} has lost`))
    );
    assertEquals([reported, message === ""], [signs, signs.join() === "0,0"], `seed ${seed}`);
    outcomes.add(signs.join());
  }
  assertEquals(outcomes.size, 9);
});

Deno.test("a restored source stops at a missing topic, a hole or unknown output, until its offsets are set", () => {
  const commit = [OFFSET, outputRecord("c", 0, "a-1-0", 5)];
  const cases: [TextRecord[], Partial<RestoredTopic>, string][] = [
    [commit, { name: "other" }, "restored up to offset 0"],
    [commit, { endOffsets: [6], incomplete: [0] }, "lost records before offset 6"],
    [[OFFSET], {}, "it is unknown"],
  ];
  for (const [restored, topic, expected] of cases) {
    assertStringIncludes(verdict(restored, topic, [outputRecord("d", 0, "b-0", 1)]), expected);
    assertEquals(verdict(restored, topic, [OFFSET]), "");
  }
});

Deno.test("a restored source resumes after the records of another connector in its partition", () => {
  const records = [OFFSET, outputRecord("c", 0, "a-1-0", 5), outputRecord("d", 0, "a-1-0", 9)];
  assertEquals(verdict(records, { endOffsets: [11] }), "");
});

Deno.test("the first start after a restore ends a connector's hold, and the second confirms it", () => {
  const topic = topicImage(CONNECT_CONFIGS_TOPIC, CONNECT_CONFIGS_TOPIC, [[0]]);
  const topics = [{ name: topic.name, id: topic.id, endOffsets: [10] }];
  const isConfirmed = (latest: number, previous: number | null, isCopy = true) =>
    checkRestoredConnector({ id: "r", isCopy, topics }, imageOf([topic]), "c", { latest, previous })
      .isConfirmed;
  assertThrows(() => isConfirmed(9, 2), FatalError, "`takhin connector restart c`");
  assertEquals([isConfirmed(10, 9), isConfirmed(12, 10), isConfirmed(10, null)], [
    false,
    true,
    true,
  ]);
  // Connectors that an earlier release has restored keep running after an upgrade.
  assertEquals([isConfirmed(9, null, false), isConfirmed(10, 9, false)], [false, true]);
});

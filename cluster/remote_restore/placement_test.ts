import { assertEquals } from "../../lib/testing/assert.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { applyRecords } from "../image/apply.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { idOf } from "../testing/test_controller.ts";
import { RestoredPlacement } from "./placement.ts";

const topicId = idOf(1);

/** The last partition is moving from broker 1 to broker 3. */
const { image } = applyRecords(
  EMPTY_IMAGE,
  [
    metadataRecord("TopicRecord", 0, { name: "orders", topicId }),
    ...[[1, 2, 3], [3, 1], [3], [3, 1]].map((replicas, partitionId) =>
      metadataRecord("PartitionRecord", 0, {
        topicId,
        partitionId,
        replicas,
        removingReplicas: partitionId === 3 ? [1] : [],
      })
    ),
  ],
  4,
  1,
);

function placedOn(...brokers: number[]): number[][] {
  const placement = new RestoredPlacement(image, brokers);
  return image.topicsById.get(topicId)!.partitions.map((each) => placement.replicasOf(each));
}

Deno.test("Placement: the same brokers keep their replicas, and a reassignment is completed", () => {
  assertEquals(placedOn(1, 2, 3), [[1, 2, 3], [3, 1], [3], [3]]);
  assertEquals(placedOn(1, 2, 3, 4), placedOn(1, 2, 3));
});

Deno.test("Placement: a new broker takes the replicas of a missing one", () => {
  assertEquals(placedOn(1, 7, 8), [[1, 7, 8], [8, 1], [8], [8]]);
});

Deno.test("Placement: with fewer brokers, replicas are spread and capped at their number", () => {
  assertEquals(placedOn(1, 2), [[1, 2], [2, 1], [2], [1]]);
  assertEquals(placedOn(5), [[5], [5], [5], [5]]);
});

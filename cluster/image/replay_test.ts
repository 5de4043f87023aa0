/**
 * The controller's records fully determine its image: replaying them with any batch boundaries must
 * reproduce it.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { RandomCluster } from "../testing/random_cluster.ts";
import { applyRecords } from "./apply.ts";
import { EMPTY_IMAGE, isActive, type MetadataImage } from "./metadata_image.ts";

const STEPS = 60;
const SEEDS = 25;

/** Asserts the invariants of an image. */
function checkImage(image: MetadataImage): void {
  assertEquals(image.topicsById.size, image.topicsByName.size);
  for (const topic of image.topicsByName.values()) {
    assert(image.topicsById.get(topic.id) === topic);
    for (const { replicas, isr, elr, leader, directories } of topic.partitions) {
      assertEquals(directories.length, replicas.length);
      assertEquals(new Set(replicas).size, replicas.length);
      assert(isr.every((id) => replicas.includes(id)), "the ISR is a subset of the replicas");
      assert(!isr.some((id) => elr.includes(id)), "the ISR and ELR are disjoint");
      if (leader >= 0) assert(isr.includes(leader), "the leader is in the ISR");
      if (leader >= 0) assert(isActive(image, leader), "the leader is active");
    }
  }
}

/** Returns the leader epoch and partition epoch of each partition. */
function epochsOf(image: MetadataImage): Map<string, readonly [leader: number, partition: number]> {
  const epochs = new Map<string, readonly [number, number]>();
  for (const { id, partitions } of image.topicsById.values()) {
    partitions.forEach((partition, i) => {
      epochs.set(`${id}-${i}`, [partition.leaderEpoch, partition.partitionEpoch]);
    });
  }
  return epochs;
}

Deno.test("replay: produces the same image regardless of batch boundaries", () => {
  for (const seed of seeds(SEEDS)) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < STEPS; i++) cluster.step();
    const { records, image } = cluster;
    const replayed = applyRecords(EMPTY_IMAGE, records, image.offset, image.epoch).image;
    assertEquals(replayed, image, `seed ${seed}: one batch`);
    const random = new SeededRandom(seed);
    let batched = EMPTY_IMAGE;
    for (let at = 0; at < records.length;) {
      const end = at + 1 + Math.floor(random.fraction() * 9);
      const run = records.slice(at, end);
      batched = applyRecords(batched, run, at + run.length - 1, 1).image;
      at = end;
    }
    assertEquals(batched, image, `seed ${seed}: random batches`);
  }
});

/** Returns a deep copy of an image that preserves map order. */
const copyOf = (image: MetadataImage) =>
  structuredClone(
    Object.entries(image).map(([name, value]) => [name, value instanceof Map ? [...value] : value]),
  );

Deno.test("replay: invariants hold, epochs never decrease, and older images are not mutated", () => {
  for (const seed of seeds(SEEDS)) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < STEPS; i++) {
      const before = cluster.image;
      const copy = copyOf(before);
      cluster.step();
      assertEquals(
        copyOf(before),
        copy,
        `seed ${seed}: step ${i} does not mutate the previous image`,
      );
      checkImage(cluster.image);
      const epochs = epochsOf(cluster.image);
      for (const [partition, [leader, partitionEpoch]] of epochsOf(before)) {
        const now = epochs.get(partition);
        if (now === undefined) continue;
        assert(
          now[0] >= leader && now[1] >= partitionEpoch,
          `seed ${seed}: epochs of ${partition}`,
        );
      }
    }
  }
});

/**
 * Whatever a controller decides, its records say it all: folding them anew, however they are cut
 * into runs, comes to the image that grew decision by decision.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { RandomCluster } from "../testing/random_cluster.ts";
import { applyRecords } from "./apply.ts";
import { EMPTY_IMAGE, isActive, type MetadataImage } from "./metadata_image.ts";

const STEPS = 60;
const SEEDS = 25;

/** What holds of every image, whatever happened. */
function checkImage(image: MetadataImage): void {
  assertEquals(image.topicsById.size, image.topicsByName.size);
  for (const topic of image.topicsByName.values()) {
    assert(image.topicsById.get(topic.id) === topic);
    for (const { replicas, isr, elr, leader, directories } of topic.partitions) {
      assertEquals(directories.length, replicas.length);
      assertEquals(new Set(replicas).size, replicas.length);
      assert(isr.every((id) => replicas.includes(id)), "only replicas are in sync");
      assert(!isr.some((id) => elr.includes(id)), "nobody is both in sync and eligible");
      if (leader >= 0) assert(isr.includes(leader), "who leads is in sync");
      if (leader >= 0) assert(isActive(image, leader), "who leads is active");
    }
  }
}

/** Epochs by partition, for comparing. */
function epochsOf(image: MetadataImage): Map<string, readonly [leader: number, partition: number]> {
  const epochs = new Map<string, readonly [number, number]>();
  for (const { id, partitions } of image.topicsById.values()) {
    partitions.forEach((partition, i) => {
      epochs.set(`${id}-${i}`, [partition.leaderEpoch, partition.partitionEpoch]);
    });
  }
  return epochs;
}

Deno.test("replay: records folded anew, in any runs, come to the same image", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < STEPS; i++) cluster.step();
    const { records, image } = cluster;
    const whole = applyRecords(EMPTY_IMAGE, records, image.offset, image.epoch).image;
    assertEquals(whole, image, `seed ${seed}: in one run`);
    const random = new SeededRandom(seed);
    let pieces = EMPTY_IMAGE;
    for (let at = 0; at < records.length;) {
      const end = at + 1 + Math.floor(random.fraction() * 9);
      const run = records.slice(at, end);
      pieces = applyRecords(pieces, run, at + run.length - 1, 1).image;
      at = end;
    }
    assertEquals(pieces, image, `seed ${seed}: in pieces`);
  }
});

/** A copy of all that an image holds, in order. */
const copyOf = (image: MetadataImage) =>
  structuredClone(
    Object.entries(image).map(([name, held]) => [name, held instanceof Map ? [...held] : held]),
  );

Deno.test("replay: every image keeps its rules, epochs never go back, older images stay", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = new RandomCluster(seed);
    for (let i = 0; i < STEPS; i++) {
      const before = cluster.image;
      const kept = copyOf(before);
      cluster.step();
      assertEquals(copyOf(before), kept, `seed ${seed}: the image before step ${i} is as it was`);
      checkImage(cluster.image);
      const epochs = epochsOf(cluster.image);
      for (const [partition, [leader, own]] of epochsOf(before)) {
        const now = epochs.get(partition);
        if (now === undefined) continue;
        assert(now[0] >= leader && now[1] >= own, `seed ${seed}: epochs of ${partition}`);
      }
    }
  }
});

import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { topicPrefix } from "../../storage/remote/layout.ts";
import { applyRecords } from "../image/apply.ts";
import { incarnationRecords, storeStateOf } from "../image/incarnation.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../image/metadata_image.ts";
import { historyOf, timelineRecords, TIMELINES_MAX, timelinesOf } from "../image/timelines.ts";
import {
  deletedTopicsOf,
  RETAINED_TOMBSTONES,
  tombstoneRecords,
} from "../image/topic_tombstones.ts";
import { type Claimant, isClone, ownershipError, standingOf } from "./ownership.ts";

const INCARNATION = { lineage: "lineage", generation: 0 };

function append(image: MetadataImage, records: readonly MetadataRecord[] = []): MetadataImage {
  return applyRecords(image, records, image.offset + 1, 1).image;
}

function elect(image: MetadataImage, id: string): MetadataImage {
  const timeline = { id, generation: 0, startOffset: image.offset + 1, heartbeatMs: 1 };
  return append(image, timelineRecords(image, timeline));
}

function claimant(image: MetadataImage): Claimant {
  const history = historyOf(image);
  return { clusterId: "", ...INCARNATION, history, succession: null, wasTwin: false };
}

const FIRST = append(EMPTY_IMAGE, incarnationRecords(INCARNATION));

Deno.test("standingOf: two images in a random tree of copies diverge unless one precedes the other", () => {
  const random = new SeededRandom(1);
  const states = [{ image: FIRST, path: "/", hasContinued: false }];
  for (let i = 0; i < 150; i++) {
    const parent = states.at(-1 - Math.floor(random.fraction() ** 6 * states.length))!;
    const isElection = parent.hasContinued || random.fraction() < 0.3;
    const image = isElection ? elect(parent.image, `${i}`) : append(parent.image);
    parent.hasContinued ||= !isElection;
    states.push({ image, path: `${parent.path}${i}/`, hasContinued: false });
  }
  const claimants = states.map(({ image, path }) => ({ ...claimant(image), path }));
  for (const own of claimants) {
    for (const stored of claimants) {
      const otherwise = own.path.startsWith(stored.path) ? "ahead" : "diverged";
      const expected = stored.path.startsWith(own.path) ? "current" : otherwise;
      assertEquals(standingOf(own, stored), expected, `${own.path} and ${stored.path}`);
    }
  }
});

Deno.test("standingOf: a restart loop neither locks the owner out nor lets a known twin in", () => {
  let image = elect(FIRST, "stored");
  const stored = claimant(image);
  for (let i = 0; i < TIMELINES_MAX + 5; i++) image = elect(image, `${i}`);
  assertEquals(timelinesOf(image).length, TIMELINES_MAX);
  assertEquals(standingOf(claimant(image), stored), "successor");
  assertEquals(standingOf({ ...claimant(image), wasTwin: true }, stored), "diverged");
  const { startOffset } = timelinesOf(image)[0];
  const standings = [startOffset - 1, startOffset].map((offset) =>
    standingOf(claimant(image), { ...stored, history: { ...stored.history, offset } })
  );
  assertEquals(standings, ["successor", "diverged"]);
});

Deno.test("standingOf: a later generation needs a recovery or a takeover that was never refused", () => {
  const stored = claimant(FIRST);
  const standings = ([null, "recovery", "takeover"] as const).map((succession) =>
    [false, true].map((wasTwin) =>
      standingOf({ ...stored, generation: 1, succession, wasTwin }, stored)
    ).join()
  );
  assertEquals(standings, ["diverged,diverged", "successor,diverged", "successor,diverged"]);
});

Deno.test("tombstones: the latest ones are retained, and their number is bounded", () => {
  const random = new SeededRandom(1);
  const deleted: string[] = [];
  let image = FIRST;
  for (const length of [1, 99, 1, 250, RETAINED_TOMBSTONES, 49, 1, RETAINED_TOMBSTONES]) {
    const prefixes = Array.from({ length }, () => topicPrefix("t", randomUuid(random)));
    image = append(image, tombstoneRecords(image, prefixes));
    deleted.push(...prefixes);
    assert(deleted.slice(-RETAINED_TOMBSTONES).every(deletedTopicsOf(image)));
    assert(storeStateOf(image).size <= 103);
  }
  assertEquals(deletedTopicsOf(image)(deleted[0]), false);
});

Deno.test("isClone: a rescheduled pod or a new port is not a clone, but copied files or another DNS name are", () => {
  const pod = "takhin-0.takhin.production.svc:9092";
  const cases: [before: string, now: string, inode: number, isClone: boolean][] = [
    [`${pod},10.0.0.1:30000`, `${pod},10.0.0.2:30000`, 1, false],
    [`${pod},a.example.org:9095`, `${pod},b.example.org:9095`, 1, false],
    ["10.0.0.1:9092", "10.0.0.2:9092", 1, false],
    ["fd00::1:9092", "fd00::2:9092", 1, false],
    ["10-0-0-1.default.pod:9092", "10-0-0-2.default.pod:9092", 1, false],
    ["3f2a9c1b7d4e:9092", "8c1d0e5a6b7f:9092", 1, false],
    ["localhost:40001", "localhost:40002", 1, false],
    ["localhost:9092", "kafka.example.org:9092", 1, false],
    ["kafka.example.org:9092", "localhost:9092", 1, false],
    [pod, pod, 2, false],
    ["localhost:40001", "localhost:40002", 2, true],
    ["10.0.0.1:9092", "10.0.0.2:9092", 2, true],
    [pod, "takhin-0.takhin.staging.svc:9092", 1, true],
  ];
  const at = (list: string, inode: number) => ({
    path: "/data",
    inode,
    addresses: list.split(","),
  });
  for (const [before, now, inode, expected] of cases) {
    assertEquals(isClone(at(before, 1), at(now, inode)), expected, `${before} and ${now}`);
  }
  const inOtherPath = (inode: number) => isClone(at(pod, 1), { ...at(pod, inode), path: "/copy" });
  assertEquals([inOtherPath(1), inOtherPath(2)], [false, true]);
});

Deno.test("ownershipError: names the cluster that owns a foreign store", () => {
  const own = claimant(FIRST);
  const { message } = ownershipError("foreign", own, { ...own, clusterId: "other" });
  assert(message.startsWith("the object store belongs to cluster other;"));
});

import { assert, assertEquals } from "../../lib/testing/assert.ts";
import type { Lane } from "./parts.ts";
import { chooseFull, concerned, duration } from "./plan.ts";
import { rotated } from "./rotation.ts";

const part = (lane: Lane, full: number, ...protects: string[]) => ({
  lane,
  seconds: { small: 10, full },
  protects,
});

const PARTS = {
  groups: part("beside", 100, "coordinator/"),
  folders: part("beside", 100, "storage/"),
  crash: part("alone", 100, "storage/"),
  dump: part("last", 100, "cli/"),
};

Deno.test("plan: a part is concerned where a file has changed that it protects", () => {
  assertEquals(concerned(PARTS, ["storage/log/log.ts", "lib/fs/files.ts"]), ["folders", "crash"]);
  assertEquals(concerned(PARTS, []), []);
});

Deno.test("plan: where nobody knows what has changed, every part is concerned", () => {
  assertEquals(concerned(PARTS, null), Object.keys(PARTS));
});

Deno.test("plan: parts beside each other share two lanes, the others follow them", () => {
  assertEquals(duration([{ lane: "beside", seconds: 60 }, { lane: "beside", seconds: 40 }]), 60);
  const three = Array.from({ length: 3 }, () => ({ lane: "beside" as const, seconds: 60 }));
  assertEquals(duration([...three, { lane: "alone", seconds: 5 }]), 95);
  assertEquals(duration([]), 0);
});

Deno.test("plan: what has changed comes first, whosever turn it is", () => {
  // All four in their small size take 30 s; one more in full takes 90 s more.
  for (const head of ["00000000", "00000001", "00000002", "00000003"]) {
    assertEquals(chooseFull(PARTS, head, ["cli/main.ts"], 120), ["dump"]);
  }
});

Deno.test("plan: with time left, every part has its turn with some commit", () => {
  const chosen = ["00000000", "00000001", "00000002", "00000003"]
    .map((head) => chooseFull(PARTS, head, [], 120)[0]);
  assertEquals(new Set(chosen), new Set(Object.keys(PARTS)));
});

Deno.test("plan: no more is chosen than there is time for, be it nothing", () => {
  assertEquals(chooseFull(PARTS, "00000000", null, 0), []);
  const all = chooseFull(PARTS, "00000000", null, 1000);
  assert(Object.keys(PARTS).every((name) => all.includes(name)));
});

Deno.test("rotation: the same commit gets the same, all items are kept", () => {
  assertEquals(rotated([1, 2, 3], "00000004ff"), [2, 3, 1]);
  assertEquals(rotated([], "00000004ff"), []);
});

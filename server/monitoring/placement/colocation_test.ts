import { newIncarnationId } from "../../../cluster/image/machines.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { findColocated } from "./colocation.ts";

const BOOT_IDS: Record<string, string> = {
  a: "fbff0c1e-77a0-4c52-9d3e-5b1f6a8c2d40\n",
  b: "fbff0c1e-77a1-4c52-9d3e-5b1f6a8c2d40\n",
  c: "03d9e2b4-1c6f-4e08-a7b5-90c4d1e2f3a6\n",
};

/** `machines` has a letter for each broker from 0 on: uppercase if it is fenced, and `?` if unknown. */
function scan(machines: string, assignments: number[][], removingReplicas: number[] = []) {
  const brokers = new Map(Array.from(machines, (letter, id) => {
    const incarnationId = newIncarnationId(systemRandom, BOOT_IDS[letter.toLowerCase()]);
    return [id, { id, incarnationId, fenced: /[A-Z]/.test(letter) }];
  }));
  const partitions = assignments.map((replicas) => ({ replicas, removingReplicas }));
  const topicsByName = new Map([["t", { name: "t", partitions }]]);
  const job = findColocated({ ...EMPTY_IMAGE, brokers, topicsByName } as unknown as MetadataImage);
  for (let steps = 0;; steps++) {
    const { done, value } = job.next();
    if (done) return { ...value, steps };
  }
}

type Case = [
  name: string,
  count: number,
  machines: string,
  replicas: number[],
  removing?: number[],
];

const CASES: Case[] = [
  ["all replicas on one of two machines", 1, "aab", [0, 1]],
  ["one of those brokers is restarting", 1, "aAb", [0, 1]],
  ["an unrelated broker is unknown", 1, "aab?", [0, 1]],
  ["two replicas move within a machine", 1, "aaab", [0, 1, 2], [2]],
  ["one replica is elsewhere", 0, "aab", [0, 1, 2]],
  ["a single replica", 0, "aab", [0]],
  ["a single replica moves within a machine", 0, "aab", [0, 1], [1]],
  ["the cluster has one machine", 0, "aaa", [0, 1]],
  ["a fenced broker registered before a reboot", 0, "aaB", [0, 1]],
  ["the only other broker is unknown", 0, "aa?", [0, 1]],
  ["one replica is unknown", 0, "aa?b", [0, 1, 2]],
  ["all replicas are unknown", 0, "??aab", [0, 1]],
  ["the brokers are unregistered", 0, "aab", [8, 9]],
];

Deno.test("findColocated() counts only partitions that are known to depend on one of several machines", () => {
  for (const [name, count, machines, replicas, removing] of CASES) {
    assertEquals(scan(machines, [replicas], removing).count, count, name);
  }
});

Deno.test("findColocated() scans incrementally, and only if brokers share one of several machines", () => {
  const assignments = Array.from({ length: 1000 }, (_, i) => [0, 1 + i % 2]);
  const partitions = ["t-0", "t-2", "t-4", "t-6", "t-8"];
  assertEquals(scan("aab", assignments), { count: 500, partitions, steps: 4 });
  for (const machines of ["aaa", "abc"]) assertEquals(scan(machines, assignments).steps, 0);
});

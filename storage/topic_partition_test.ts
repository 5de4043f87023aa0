import { assertEquals, assertMatch } from "../lib/testing/assert.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import {
  canHaveFuture,
  futureDirectoryName,
  isInternalTopic,
  parseFutureDirectoryName,
  parsePartitionDirectoryName,
  partitionDirectoryName,
  topicNameProblem,
  uniqueDirectoryName,
} from "./topic_partition.ts";

Deno.test("partition directory names have the form TOPIC-N and round-trip", () => {
  for (
    const [topic, partition, name] of [
      ["demo", 0, "demo-0"],
      ["with-dash", 12, "with-dash-12"],
      ["ends-3", 4, "ends-3-4"],
      ["a.b_c", 2147483647, "a.b_c-2147483647"],
    ] as const
  ) {
    assertEquals(partitionDirectoryName({ topic, partition }), name);
    assertEquals(parsePartitionDirectoryName(name), { topic, partition });
  }
});

Deno.test("parsePartitionDirectoryName() returns null for other names", () => {
  for (const name of ["demo", "demo-", "-1", "demo-x", "demo-0.1f0c-delete", "demo-0.1f0c-stray"]) {
    assertEquals(parsePartitionDirectoryName(name), null, name);
  }
});

Deno.test("the name of a deleted or stray directory has at most 255 characters", () => {
  const random = new SeededRandom(1);
  assertMatch(uniqueDirectoryName("a-b-12", "stray", random), /^a-b-12\.[0-9a-f]{32}-stray$/);
  const long = uniqueDirectoryName(`${"x".repeat(249)}-3`, "delete", random);
  assertMatch(long, /^x+-3\.[0-9a-f]{32}-delete$/);
  assertEquals(long.length, 255);
});

Deno.test("a future log's directory is named TOPIC-N.UUID-future, which limits the topic length", () => {
  const partition = { topic: "a-1.b", partition: 12 };
  const name = futureDirectoryName(partition, new SeededRandom(1));
  assertMatch(name, /^a-1\.b-12\.[0-9a-f]{32}-future$/);
  assertEquals(parseFutureDirectoryName(name), partition);
  for (const other of ["t-0", "t-0.0123-future", name.replace("future", "delete"), `${name}-0`]) {
    assertEquals(parseFutureDirectoryName(other), null, other);
  }
  for (const [length, fits] of [[213, true], [214, false]] as const) {
    const long = { topic: "x".repeat(length), partition: 0 };
    assertEquals(canHaveFuture(long), fits);
    assertEquals(futureDirectoryName(long, new SeededRandom(1)).length <= 255, fits);
  }
});

Deno.test("topic names are validated as in Kafka", () => {
  for (const name of ["a", "a.b", "A_b-9", "x".repeat(249), "...", "__consumer_offsets"]) {
    assertEquals(topicNameProblem(name), null, name);
  }
  assertMatch(topicNameProblem("")!, /empty/);
  assertMatch(topicNameProblem(".")!, /'\.' or '\.\.'/);
  assertMatch(topicNameProblem("..")!, /'\.' or '\.\.'/);
  assertMatch(topicNameProblem("x".repeat(250))!, /249/);
  for (const name of ["a b", "a/b", "grün", "a\n", "a:b"]) {
    assertMatch(topicNameProblem(name)!, /ASCII alphanumerics/, name);
  }
});

Deno.test("coordinator topics are internal, but the metadata topic is not", () => {
  const names = ["__consumer_offsets", "__transaction_state", "__share_group_state"];
  assertEquals(names.every(isInternalTopic), true);
  assertEquals(["__cluster_metadata", "demo"].some(isInternalTopic), false);
});

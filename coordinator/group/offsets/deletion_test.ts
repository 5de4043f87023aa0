import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { GROUP, lines, TestOffsets } from "./testing/test_offsets.ts";

const OLD_ID = "AAAAAAAAQACAAAAAAAAAAQ";
const NEW_ID = "AAAAAAAAQACAAAAAAAAAAg";

/** Sends OffsetDelete and returns the response as `topic-partition: error` lines. */
function remove(test: TestOffsets, topics: Record<string, number[]>, groupId = GROUP): string[] {
  const { topics: topicResponses = [] } = test.runtime.run(test.offsets.deleteOffsets({
    groupId,
    topics: Object.entries(topics).map(([name, partitions]) => ({
      name,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex })),
    })),
  }));
  return topicResponses.flatMap(({ name, partitions = [] }) =>
    partitions.map(({ partitionIndex, errorCode }) => `${name}-${partitionIndex}: ${errorCode}`)
  );
}

function recordCount(test: TestOffsets, run: () => void): number {
  const before = test.runtime.records.length;
  run();
  return test.runtime.records.length - before;
}

const deleteTopics = (test: TestOffsets, ...topics: { id: string; name: string }[]) =>
  recordCount(test, () => test.deleteTopics(...topics));

const deleteAll = (test: TestOffsets) =>
  recordCount(
    test,
    () => test.runtime.run({ records: test.offsets.deleteAll(GROUP), response: undefined }),
  );

Deno.test("offset delete: deletes individual offsets, and ignores missing ones without an error", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 }, b: { 0: 7 } } });
  const records = recordCount(test, () => {
    assertEquals(remove(test, { a: [0, 9], c: [0] }), ["a-0: 0", "a-9: 0", "c-0: 0"]);
  });
  assertEquals(records, 1);
  assertEquals(test.committed(), ["a-1: 6", "b-0: 7"]);
});

Deno.test("offset delete: subscribed topics keep their offsets", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 }, b: { 0: 7 } } });
  test.group().subscriptions.add("a");
  const code = ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC;
  assertEquals(remove(test, { a: [0, 9], b: [0] }), [`a-0: ${code}`, `a-9: ${code}`, "b-0: 0"]);
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("offset delete: fails if the group does not exist or does not allow it", () => {
  const test = new TestOffsets();
  const deleteError = () => assertThrows(() => remove(test, { a: [0] }), KafkaError).errorName;
  assertEquals(deleteError(), "GROUP_ID_NOT_FOUND");
  test.commit({ topics: { a: { 0: 5 } } });
  test.group().validationError = "NON_EMPTY_GROUP";
  assertEquals(deleteError(), "NON_EMPTY_GROUP");
});

Deno.test("offset delete: also deletes pending offsets", () => {
  const test = new TestOffsets();
  test.commitInTransaction(7, "a", 0, 5);
  assertEquals(remove(test, { a: [0] }), ["a-0: 0"]);
  test.end(7, true);
  assertEquals(test.committed(), []);
});

Deno.test("group deletion: writes one tombstone per offset and leaves other groups alone", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 }, b: { 0: 7 } } });
  test.commit({ groupId: "other", topics: { a: { 0: 8 } } });
  test.commitInTransaction(7, "a", 0, 9);
  test.commitInTransaction(7, "c", 0, 9);
  test.commitInTransaction(7, "a", 0, 9, { groupId: "other" });
  assertEquals(deleteAll(test), 4);
  assertEquals(test.committed(), []);
  test.end(7, true);
  assertEquals([test.committed(), test.committed("other")], [[], ["a-0: 9"]]);
  assertEquals(deleteAll(test), 0);
});

Deno.test("topic deletion: deletes the topic's offsets in all groups and no others", () => {
  const test = new TestOffsets();
  const topicIds = { a: OLD_ID, b: NEW_ID };
  test.commit({ topics: { a: { 0: 5, 1: 6 }, b: { 0: 7 } }, topicIds });
  test.commit({ groupId: "other", topics: { a: { 0: 8 } }, topicIds });
  assertEquals(deleteTopics(test, { id: OLD_ID, name: "a" }), 3);
  assertEquals(test.state(), { g: ["b-0: 7", "b-0: 7"], other: [] });
  assertEquals(deleteTopics(test, { id: OLD_ID, name: "a" }), 0);
});

Deno.test("topic deletion: keeps the offsets of a re-created topic", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } }, topicIds: { a: OLD_ID } });
  test.commit({ topics: { a: { 1: 6 } }, topicIds: { a: NEW_ID } });
  assertEquals(deleteTopics(test, { id: OLD_ID, name: "a" }), 1);
  assertEquals(test.committed(), ["a-1: 6"]);
});

Deno.test("topic deletion: keeps offsets committed while the deletion is in progress", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 }, b: { 0: 7 } } });
  const { endOffset } = test.offsets;
  test.commit({ topics: { a: { 1: 8 } } });
  const chunks = test.offsets.deleteOffsetsOfTopics([{ id: OLD_ID, name: "a", endOffset }]);
  test.runtime.context.writeInBackground(chunks);
  assertEquals(test.committed(), ["a-1: 8", "b-0: 7"]);
});

Deno.test("topic deletion: matches offsets without a topic ID by name", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  assertEquals(deleteTopics(test, { id: NEW_ID, name: "a" }), 1);
  assertEquals(test.committed(), []);
});

Deno.test("topic deletion: deletes pending offsets, with one tombstone per partition", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } }, topicIds: { a: OLD_ID } });
  test.commitInTransaction(7, "a", 0, 9);
  test.commitInTransaction(7, "a", 1, 9);
  test.commitInTransaction(8, "a", 1, 9);
  test.commitInTransaction(8, "a", 2, 9, { topicId: NEW_ID });
  test.commitInTransaction(8, "b", 1, 9);
  assertEquals(deleteTopics(test, { id: OLD_ID, name: "a" }), 2);
  test.end(7, true);
  test.end(8, true);
  assertEquals(test.committed(), ["a-2: 9", "b-1: 9"]);
});

Deno.test("topic deletion: handles several topics in one pass", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 }, b: { 0: 6 }, c: { 0: 7 } } });
  const topics = [{ id: OLD_ID, name: "a" }, { id: NEW_ID, name: "c" }];
  assertEquals(deleteTopics(test, ...topics), 2);
  assertEquals(lines(test.fetch()), ["b-0: 6"]);
});

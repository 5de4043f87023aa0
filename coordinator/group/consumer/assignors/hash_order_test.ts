/** The expected values come from a Java program (JDK 17, Kafka 4.3.1's `Uuid`). */
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { compareUuids, hashOfString, hashOfUuid, hashOrder } from "./hash_order.ts";

const UUIDS = [
  "AAAAAAAAAAAAAAAAAAAAAg",
  "f____________________w",
  "gAAAAAAAAAAAAAAAAAAAAA",
  "_____________________w",
  "o8DwxByiSAG16meVOh-hNg",
  "o8DwxByiSAH16meVOh-hNg",
  "FR6UTw5-RkKAWsbswMJT0g",
];

const orderOf = (ids: readonly string[]) => hashOrder(ids, hashOfString);

const membersUpTo = (count: number) => Array.from({ length: count }, (_, i) => `member-${i}`);

Deno.test("hashOfString: matches Java's String.hashCode", () => {
  const strings = ["", "member-1", "consumer-größe-日本", "zzzzzzzzzz"];
  assertEquals(strings.map(hashOfString), [0, -649440834, -54626534, -1580979136]);
});

Deno.test("hashOfUuid: matches Kafka's Uuid.hashCode", () => {
  assertEquals(
    UUIDS.map(hashOfUuid),
    [2, -2147483648, -2147483648, 0, 815234662, 1888976486, 1542997811],
  );
});

Deno.test("compareUuids: compares two signed 64-bit halves", () => {
  assertEquals(UUIDS.toSorted(compareUuids), [
    "gAAAAAAAAAAAAAAAAAAAAA",
    "o8DwxByiSAG16meVOh-hNg",
    "o8DwxByiSAH16meVOh-hNg",
    "_____________________w",
    "AAAAAAAAAAAAAAAAAAAAAg",
    "FR6UTw5-RkKAWsbswMJT0g",
    "f____________________w",
  ]);
  assertEquals(compareUuids(UUIDS[0], UUIDS[0]), 0);
});

Deno.test("hashOrder: matches HashMap order, including the resize at the 13th entry", () => {
  const numbers = (ids: readonly string[]) => ids.map((id) => Number(id.slice("member-".length)));
  assertEquals(numbers(orderOf(membersUpTo(12))), [1, 2, 0, 5, 6, 3, 4, 9, 11, 10, 7, 8]);
  assertEquals(numbers(orderOf(membersUpTo(13))), [5, 6, 3, 4, 12, 9, 11, 10, 7, 8, 1, 2, 0]);
});

Deno.test("hashOrder: keeps insertion order within a slot", () => {
  assertEquals(orderOf(["Aa", "BB", "C#", "x"]), ["Aa", "BB", "C#", "x"]);
  assertEquals(orderOf(["BB", "C#", "x", "Aa"]), ["BB", "C#", "Aa", "x"]);
});

Deno.test("hashOrder: the order depends on the table's capacity", () => {
  const partitions = Array.from({ length: 12 }, (_, i) => i * 5);
  const identity = (partition: number) => partition;
  const copied = [0, 35, 5, 40, 10, 45, 15, 50, 20, 55, 25, 30];
  assertEquals(hashOrder(partitions, identity, 13), copied);
  assertEquals(hashOrder(partitions, identity), [0, 50, 35, 20, 5, 55, 40, 25, 10, 45, 30, 15]);
  assertEquals(hashOrder([2, 33], identity, 24), [33, 2]);
  assertEquals(hashOrder([2, 33], identity, 25), [2, 33]);
});

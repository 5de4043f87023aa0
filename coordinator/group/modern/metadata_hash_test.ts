import { EMPTY_IMAGE, type MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import { imageOf, topicImage } from "../../testing/images.ts";
import { MetadataHasher, topicHash } from "./metadata_hash.ts";

/** Returns the IDs of the brokers in these racks. */
function inRacks(...racks: string[]): number[] {
  return racks.map((rack) => RACKS.indexOf(rack));
}

const RACKS = ["a", "b", "c", "räck", "中文", "rack-0", "rack-1"];

const LONG = "long.topic_name-with-everything.0123456789.0123456789.0123456789";
const ORDERS = topicImage("orders", "P4kOqm7uTKuzZJQFMCyZhg", [[], [], []]);
const PAYMENTS = topicImage("payments", "0-2kPEnNQGSfdpAkFDuP5A", [
  inRacks("b", "a", "c"),
  inRacks("a"),
]);
const X = topicImage("x", "_____________________w", [inRacks("räck", "中文", "a")]);
const MANY = topicImage(
  LONG,
  "AAAAAAAAAAAAAAAAAAAAAQ",
  Array.from({ length: 300 }, () => inRacks("rack-1", "rack-0")),
);

const IMAGE: MetadataImage = imageOf([ORDERS, PAYMENTS, X, MANY], RACKS);

Deno.test("metadata hash: topic hashes match Kafka 4.3.1", () => {
  const hashOf = (topic: typeof ORDERS) => topicHash(topic, IMAGE.brokers);
  assertEquals(hashOf(ORDERS), -8417686987191712683n);
  assertEquals(hashOf(PAYMENTS), 7559601024309156303n);
  assertEquals(hashOf(X), -461379200016744878n);
  assertEquals(hashOf(MANY), 5569414607664926447n);
});

Deno.test("metadata hash: group hashes match Kafka 4.3.1", () => {
  const hasher = new MetadataHasher(() => IMAGE);
  assertEquals(hasher.hash(["x", LONG, "payments", "orders"]), -9195554224534134732n);
  assertEquals(hasher.hash(["orders"]), -740916269747739322n);
  assertEquals(hasher.hash([]), 0n);
});

Deno.test("metadata hash: ignores nonexistent topics", () => {
  const hasher = new MetadataHasher(() => IMAGE);
  assertEquals(hasher.hash(["orders", "nothing"]), hasher.hash(["orders"]));
  assertEquals(hasher.hash(["nothing"]), 0n);
});

Deno.test("metadata hash: changes with a topic's partition count", () => {
  let image = imageOf([ORDERS]);
  const hasher = new MetadataHasher(() => image);
  const before = hasher.hash(["orders"]);
  image = imageOf([topicImage("orders", ORDERS.id, [[], [], [], []])]);
  assertNotEquals(hasher.hash(["orders"]), before);
  image = EMPTY_IMAGE;
  assertEquals(hasher.hash(["orders"]), 0n);
});

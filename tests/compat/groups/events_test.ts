import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { EventError, parseEvent } from "./events.ts";

Deno.test("parseEvent: parses each type of event", () => {
  const at = 1_700_000_000_000_000;
  assertEquals(parseEvent(`${at} record 3 17 40`), {
    at,
    type: "record",
    partition: 3,
    offset: 17,
    id: 40,
  });
  assertEquals(parseEvent(`${at} revoked 0,11`), { at, type: "revoked", partitions: [0, 11] });
  assertEquals(parseEvent(`${at} committed 0:5,11:7`), {
    at,
    type: "committed",
    offsets: new Map([[0, 5], [11, 7]]),
  });
  assertEquals(parseEvent(`${at} started 42`), { at, type: "started", pid: 42 });
  assertEquals(parseEvent(`${at} failed no broker`), { at, type: "failed", text: "no broker" });
  assertEquals(parseEvent(`${at} left `), { at, type: "left" });
});

Deno.test("parseEvent: rejects an invalid timestamp or an unknown event", () => {
  assertThrows(
    () => parseEvent("Traceback (most recent call last):"),
    EventError,
    "invalid timestamp",
  );
  assertThrows(() => parseEvent("17 sings"), EventError, "unknown event");
});

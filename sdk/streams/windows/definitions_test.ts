import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { hopping, parseJoinWindow, parseWindows, sessions, tumbling } from "./definitions.ts";

Deno.test("window definitions convert durations to milliseconds, and keep defaults to 0", () => {
  assertEquals(
    tumbling({ size: "1h", grace: "5m" }),
    { kind: "time", sizeMs: 3_600_000, advanceMs: 3_600_000, graceMs: 300_000, keepMs: 0 },
  );
  const hops = hopping({ size: "10s", advance: 1, grace: 0, keep: "1s" });
  assertEquals(hops, { kind: "time", sizeMs: 10_000, advanceMs: 1, graceMs: 0, keepMs: 1_000 });
  const visits = sessions({ gap: "1m", grace: 2, keep: 3 });
  assertEquals(visits, { kind: "session", gapMs: 60_000, graceMs: 2, keepMs: 3 });
  assertEquals([parseWindows(hops), parseWindows(visits)], [hops, visits]);
  assertEquals(
    parseJoinWindow({ within: "1s", grace: 0 }),
    { beforeMs: 1_000, afterMs: 1_000, graceMs: 0 },
  );
  assertEquals(
    parseJoinWindow({ within: { before: 0, after: "2s" }, grace: 3 }),
    { beforeMs: 0, afterMs: 2_000, graceMs: 3 },
  );
});

Deno.test("window definitions reject an invalid option by name", () => {
  const cases: [create: (options: never) => unknown, options: unknown, message: string][] = [
    [tumbling, undefined, "The options of tumbling() must be an object"],
    [tumbling, { size: 0, grace: 0 }, "Invalid window size 0"],
    [tumbling, { size: 10 }, "Invalid grace undefined"],
    [tumbling, { size: 10, grace: 0, keep: -1 }, "Invalid keep -1"],
    [tumbling, { size: 10, advance: 5, grace: 0 }, 'Unknown option "advance" of tumbling()'],
    [hopping, { size: 10, advance: 0, grace: 0 }, "Invalid window advance 0"],
    [hopping, { size: 10, advance: 11, grace: 0 }, "Use at most the window size, 10 ms"],
    [hopping, { size: 10_001, advance: 1, grace: 0 }, "10001 windows, and the limit is 10000"],
    [sessions, { gap: 0, grace: 0 }, "Invalid session gap 0"],
    [parseWindows, "1h", 'Invalid windows "1h": use tumbling()'],
    [parseWindows, undefined, "Invalid windows undefined"],
    [parseWindows, { ...tumbling({ size: 1, grace: 0 }), advanceMs: 0 }, "window advance 0"],
    [parseJoinWindow, { within: null, grace: 0 }, "Invalid within null"],
    [parseJoinWindow, { within: { before: 1 }, grace: 0 }, "Invalid within.after undefined"],
    [parseJoinWindow, { within: 1, grace: 0, keep: 1 }, 'Unknown option "keep" of a join window'],
  ];
  for (const [create, options, message] of cases) {
    assertThrows(() => create(options as never), TypeError, message);
  }
});

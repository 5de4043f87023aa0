import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { cleanLog } from "../cleaner/clean_log.ts";
import { completeSwaps, isLeftover } from "./swap_recovery.ts";
import { TEST_TIME_MS } from "../testing/batches.ts";
import { CompactedLog } from "../testing/cleaning.ts";
import { TEST_DIRECTORY, TestLog } from "../testing/test_log.ts";

const path = (base: number, suffix: string) =>
  `${TEST_DIRECTORY}/${String(base).padStart(20, "0")}.${suffix}`;

function directoryWith(
  ...names: readonly (readonly [base: number, ending: string])[]
): MemoryFiles {
  const files = new MemoryFiles();
  for (const [base, suffix] of names) files.putText(path(base, suffix), `${base}.${suffix}`);
  return files;
}

/** Completes the swaps and maps each remaining file to its original name. */
function completed(files: MemoryFiles, ends: Record<number, number>): Record<string, string> {
  completeSwaps(files, TEST_DIRECTORY, (base) => ends[base], () => {});
  return Object.fromEntries(files.paths.map((each) => {
    const name = each.slice(TEST_DIRECTORY.length + 1);
    return [Number(name.slice(0, 20)) + name.slice(20), files.readText(each)];
  }));
}

Deno.test("swaps: .cleaned files are discarded", () => {
  const files = directoryWith([0, "log"], [0, "log.cleaned"], [0, "index.cleaned"], [5, "log"]);
  assertEquals(completed(files, {}), { "0.log": "0.log", "5.log": "5.log" });
});

Deno.test("swaps: a partially renamed segment is discarded", () => {
  const files = directoryWith([0, "log"], [0, "log.swap"], [0, "index.cleaned"]);
  assertEquals(completed(files, {}), { "0.log": "0.log" });
});

Deno.test("swaps: a .swap segment after a .cleaned segment is discarded", () => {
  const files = directoryWith([0, "log"], [0, "log.cleaned"], [7, "log.swap"], [7, "log"]);
  assertEquals(completed(files, {}), { "0.log": "0.log", "7.log": "7.log" });
});

Deno.test("swaps: a complete .swap segment replaces all files in its offset range", () => {
  const files = directoryWith(
    [0, "log"],
    [5, "log.swap"],
    [5, "index.swap"],
    [5, "txnindex.swap"],
    [5, "log"],
    [5, "timeindex"],
    [7, "log"],
    [7, "snapshot"],
    [9, "index"],
    [10, "log"],
    [20, "log.cleaned"],
  );
  assertEquals(completed(files, { 5: 10 }), {
    "0.log": "0.log",
    "5.log": "5.log.swap",
    "5.index": "5.index.swap",
    "5.txnindex": "5.txnindex.swap",
    "10.log": "10.log",
  });
});

Deno.test("swaps: remaining .swap indexes are renamed without deleting any file", () => {
  const files = directoryWith([5, "log"], [5, "index.swap"], [7, "log"]);
  assertEquals(completed(files, {}), {
    "5.log": "5.log",
    "5.index": "5.index.swap",
    "7.log": "7.log",
  });
});

Deno.test("swaps: the parts of a split segment survive a crash between any two steps", () => {
  const start = () =>
    directoryWith(
      ...[0, 5, 8].flatMap((base) =>
        ["log.swap", "index.swap"].map((suffix) => [base, suffix] as const)
      ),
      [0, "log"],
      [0, "index"],
    );
  const ends = { 0: 5, 5: 8, 8: 12 };
  const expected = Object.fromEntries(
    [0, 5, 8].flatMap((base) => [[`${base}.log`, `${base}.log.swap`]]),
  );
  for (let steps = 0;; steps++) {
    const files = start();
    let left = steps;
    let killed: MemoryFiles | null = null;
    files.failure = (operation) => {
      if (operation === "rename" || operation === "remove") {
        killed ??= left-- === 0 ? files.copy() : null;
      }
      return killed === null ? null : new Error("killed");
    };
    try {
      completeSwaps(files, TEST_DIRECTORY, (base) => ends[base as 0], () => {});
    } catch (error) {
      assertEquals((error as Error).message, "killed");
    }
    if (killed === null) break;
    const found = completed(killed, ends);
    for (const [name, content] of Object.entries(expected)) assertEquals(found[name], content);
    assert(Object.keys(found).every((name) => !name.endsWith(".swap")));
  }
});

Deno.test("swaps: a crash before any file operation leaves either the old log or the new one", () => {
  const before = [0, 1, 2, 3, 4, 5, 6];
  const after = [1, 4, 5, 6];
  const outcomes = new Set<string>();
  for (let steps = 0;; steps++) {
    const log = new CompactedLog({ fileDeleteDelayMs: 0 });
    log.segment("a=1 b=1").segment("a=2", "c=1").segment("c=2 a=3").segment("-=1");
    const { files } = log.test;
    let left = steps;
    let killed: MemoryFiles | null = null;
    files.failure = () => {
      killed ??= left-- === 0 ? files.copy() : null;
      return killed === null ? null : new Error("killed");
    };
    const segments = log.log.segments.closed;
    try {
      cleanLog(log.environment(), log.job(), () => void log.log.replaceSegments(segments));
      log.test.clock.advance(0);
    } catch {
      // The simulated crash took the log offline or failed the compaction.
    }
    files.failure = () => null;
    const disk = killed ?? files.copy();
    const recovered = new TestLog(log.test.config, { clean: false, highWatermark: 7 }, disk);
    const offsets = recovered.records().map(({ offset }) => offset);
    outcomes.add(offsets.join());
    assert([before.join(), after.join()].includes(offsets.join()), `${steps}: ${offsets}`);
    assertEquals(recovered.log.logEndOffset, 7);
    assertEquals(recovered.names.filter((name) => /swap|cleaned|deleted/.test(name)), []);
    assertEquals(recovered.records().every(({ timestamp }) => timestamp > TEST_TIME_MS), true);
    if (killed === null) break;
  }
  assertEquals(outcomes.size, 2);
});

Deno.test("swaps: several .swap segments replace the files in their combined range", () => {
  const files = directoryWith([0, "log.swap"], [2, "log"], [5, "log.swap"], [7, "log"], [9, "log"]);
  assertEquals(completed(files, { 0: 5, 5: 9 }), {
    "0.log": "0.log.swap",
    "5.log": "5.log.swap",
    "9.log": "9.log",
  });
});

Deno.test("swaps: the inventory and files that belong to no segment are retained", () => {
  const files = directoryWith([0, "log.swap"]);
  const names = ["2024", "segments-0000000001.takhin.deleted"];
  for (const name of names) files.putText(`${TEST_DIRECTORY}/${name}`, "");
  assertEquals(names.filter(isLeftover), []);
  completed(files, { 0: 5000 });
  assertEquals(names.filter((name) => files.exists(`${TEST_DIRECTORY}/${name}`)), names);
});

Deno.test("swaps: a discarded swap is not reported as completed", () => {
  const files = directoryWith([0, "log.swap"], [0, "index.cleaned"]);
  const reports: string[] = [];
  completeSwaps(files, TEST_DIRECTORY, () => 5, (message) => reports.push(message));
  assertEquals(reports, []);
});

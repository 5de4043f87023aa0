/** Without an inventory, a replica recognizes a lost segment by its indexes. */
import { assertEquals } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { closedLog, segmentFile, tryLoad } from "../testing/segmented_log.ts";
import { DEFAULT_LOG_CONFIG } from "./log_config.ts";
import type { LoadOptions } from "./log_loader.ts";

type Case = [name: string, options: Partial<LoadOptions>, isRejected: boolean];

/** Loads a replica with segments at offsets 0, 3 and 6 after a change, once per case. */
async function assertLoads(
  change: (files: MemoryFiles) => void,
  cases: Case[],
  problem = "missing",
) {
  for (const [name, options, isRejected] of cases) {
    const test = await closedLog();
    change(test.files);
    const load = () => tryLoad(test, { clean: true, isReplicated: true, ...options });
    const outcome = await Promise.try(load).then(() => "accepted", String);
    const rejection = `MalformedFileError: ${segmentFile(3, "log")} is ${problem}`;
    assertEquals(outcome.split(";")[0], isRejected ? rejection : "accepted", name);
  }
}

const COMPACTED = { config: { ...DEFAULT_LOG_CONFIG, compact: true } };

Deno.test("load: a replica rejects a missing segment within its log", () =>
  assertLoads((files) => files.remove(segmentFile(3, "log")), [
    ["after a clean shutdown", {}, true],
    ["after a crash", { clean: false }, true],
    ["compacted", COMPACTED, true],
    ["at the log start", { logStartOffset: 3 }, true],
    ["below the log start", { logStartOffset: 6 }, false],
    ["without other replicas", { isReplicated: false }, false],
  ]));

Deno.test("load: a replica accepts missing last segments, because replicas compare their ends", async () => {
  for (const lost of [[6], [0, 3, 6]]) {
    const remove = (files: MemoryFiles) =>
      lost.forEach((at) => files.remove(segmentFile(at, "log")));
    await assertLoads(remove, [[`segments ${lost}`, {}, false]]);
  }
});

Deno.test("load: only a crash explains a partly deleted segment", () =>
  assertLoads((files) => files.rename(segmentFile(3, "log"), segmentFile(3, "log.deleted")), [
    ["after a crash", { clean: false }, false],
    ["after a clean shutdown", {}, true],
  ]));

const emptying = (...extensions: string[]) => (files: MemoryFiles) => {
  for (const extension of extensions) files.putText(segmentFile(3, extension), "");
};

Deno.test("load: a replica rejects an empty segment that had fsynced records", async () => {
  await assertLoads(emptying("log"), [
    ["after a clean shutdown", {}, true],
    ["below the recovery point", { clean: false, recoveryPoint: 4 }, true],
    ["at the recovery point", { clean: false, recoveryPoint: 3 }, false],
    ["at the log start", { logStartOffset: 3 }, true],
    ["below the log start", { logStartOffset: 6 }, false],
    ["compacted", COMPACTED, false],
  ], "empty");
  await assertLoads(emptying("log", "index", "timeindex"), [["always empty", {}, false]]);
});

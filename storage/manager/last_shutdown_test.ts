import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { HIGH_WATERMARK_CHECKPOINT } from "../text_formats.ts";
import { lastShutdownOf } from "./last_shutdown.ts";

Deno.test("lastShutdownOf() blames the machine only if it has booted since the last checkpoint", () => {
  const bootedAt6000 = { now: () => 10_000, monotonic: () => 1000, suspendedMs: () => 3000 };
  const cases = [
    [true, 5000, "clean"],
    [false, 5000, "machineCrash"],
    [false, 7000, "crash"],
    [false, null, "crash"],
  ] as const;
  for (const [clean, checkpointMs, expected] of cases) {
    const files = new MemoryFiles(() => checkpointMs ?? 0);
    if (checkpointMs !== null) files.putText(`/data/${HIGH_WATERMARK_CHECKPOINT}`, "");
    const directory = { path: "/data", isOffline: false, state: { clean } };
    assertEquals(lastShutdownOf([directory], files, bootedAt6000), expected);
  }
});

import { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { isFilling } from "../../lib/budget_usage.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { PACKED_BYTES_MAX, ProducerTable } from "../../storage/producer/producer_table.ts";
import { MemoryMonitor, memoryProblems } from "./memory_monitor.ts";

Deno.test("MemoryMonitor reports a heap that stays almost full, but not a brief peak", () => {
  const clock = new ManualClock();
  const logger = new LogRecorder();
  const heap = { usedBytes: 0, limitBytes: 100 };
  const scheduler = new Scheduler(clock, queueMicrotask);
  const monitor = new MemoryMonitor({
    tables: () => [],
    heap: () => heap,
    scheduler,
    clock,
    logger,
  });
  const problemsAfter = (usedBytes: number, ms: number) => {
    heap.usedBytes = usedBytes;
    clock.advance(ms);
    return Array.from(memoryProblems(monitor.facts), ({ code }) => code);
  };
  assertEquals(problemsAfter(90, 1000), []);
  assertEquals(problemsAfter(90, 5000), ["heapFull"]);
  assertEquals(problemsAfter(50, 1000), []);
  assertEquals(logger.of("the heap is almost full").length, 1);
  assertEquals(logger.of("the heap is more than half full at startup").length, 1);
});

Deno.test("MemoryMonitor reports the producers of the node and of its fullest partition", () => {
  const filling = (...shares: number[]): string[] => {
    const clock = new ManualClock();
    return new MemoryMonitor({
      tables: () =>
        shares.map((share) => ({ packedBytes: share * PACKED_BYTES_MAX }) as ProducerTable),
      heap: () => ({ usedBytes: 0, limitBytes: 8 * PACKED_BYTES_MAX }),
      scheduler: new Scheduler(clock, queueMicrotask),
      clock,
      logger: new LogRecorder(),
    }).producerBudgets.filter(isFilling).map(({ name }) => name);
  };
  assertEquals(filling(0.6, 0.6), []);
  assertEquals(filling(0.6, 0.6, 0.6), ["producers"]);
  assertEquals(filling(0.1, 0.7), ["producers_per_partition"]);
});

Deno.test("MemoryMonitor visits many logs less often, unless the heap is filling up", async () => {
  const cases = [
    { logs: 100, usedBytes: 10, passes: 40 },
    { logs: 20_000, usedBytes: 10, passes: 2 },
    { logs: 20_000, usedBytes: 60, passes: 40 },
  ];
  for (const { logs, usedBytes, passes } of cases) {
    const clock = new ManualClock();
    let visits = 0;
    const monitor = new MemoryMonitor({
      tables: () => {
        visits++;
        return Array(logs).fill(new ProducerTable());
      },
      heap: () => ({ usedBytes, limitBytes: 100 }),
      scheduler: { run: runToCompletion },
      clock,
      logger: new LogRecorder(),
    });
    for (let check = 0; check < 40; check++) {
      clock.advance(500);
      await Promise.resolve();
    }
    monitor.stop();
    assertEquals(visits, passes);
  }
});

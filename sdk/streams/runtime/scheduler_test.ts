import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { planTopology } from "../dsl/planner.ts";
import { StreamBuilder } from "../dsl/stream.ts";
import { codec, topic, Topology } from "../mod.ts";
import { OrderPlan } from "../time/order_plan.ts";
import { OutputBuffer } from "./output_buffer.ts";
import type { RunningTask } from "./running_task.ts";
import { TaskScheduler } from "./scheduler.ts";

Deno.test("task scheduler: once ordering is active, a task in a cycle does not wait for one that waits for it", () => {
  const stream = new Topology("app").stream(topic("in", codec.string, codec.string));
  stream.keyBy("by", String, codec.string).join("pairs", stream, { within: 1, grace: 0 }, String);
  assert(stream instanceof StreamBuilder);
  const plan = new OrderPlan(planTopology(stream.flow.graph).subtopologies);
  const common = { layout: { subtopology: plan.subtopologies[0] }, bufferedBytes: 0 };
  const held = { ...common, nextTimestamp: 1, process: () => false };
  const ready = {
    ...common,
    nextTimestamp: 2,
    processed: 0,
    process(_budgetMs: number, _bytesMax: number, timestampMax: number): boolean {
      if (this.processed > 0 || this.nextTimestamp > timestampMax) return false;
      this.processed++;
      return true;
    },
  };
  const running = [held, ready] as unknown as RunningTask[];
  const scheduler = new TaskScheduler(new OutputBuffer(), plan);
  const processedWhenIdle = (): number => {
    while (scheduler.runSlice({ running, restoring: new Set() }) !== "idle");
    return ready.processed;
  };
  assertEquals(processedWhenIdle(), 0);
  plan.isActive = true;
  assertEquals(processedWhenIdle(), 1);
});

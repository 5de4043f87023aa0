import { assertEquals } from "../lib/testing/assert.ts";
import { ManualClock } from "../lib/testing/manual_clock.ts";
import { BrokerMonitor } from "./broker_monitor.ts";
import { type ClusterClient, ConnectionError } from "./cluster.ts";

const NODE = { id: 2, host: "127.0.0.1", port: 1 };
const STEP_MS = 250;

function setUp(probe: () => Promise<unknown>) {
  const clock = new ManualClock();
  const client: Partial<ClusterClient> = { sendToNode: probe as never, close() {} };
  const open = () => client as ClusterClient;
  const monitor = new BrokerMonitor({ open, clock });
  const flushTasks = () => new Promise((resolve) => setTimeout(resolve));
  return {
    /** Starts a read. Its `outcome` is the value or the error message. */
    read(response: Promise<string>) {
      const read = { outcome: "pending" };
      monitor.read(NODE, () => response)
        .then((value) => read.outcome = value, (error) => read.outcome = error.message);
      return read;
    },
    async elapse(ms: number) {
      await flushTasks();
      for (let passed = 0; passed < ms; passed += STEP_MS) {
        clock.advance(STEP_MS);
        await flushTasks();
      }
    },
  };
}

const never = () => new Promise<string>(() => {});

Deno.test("broker monitor: a slow read continues while the broker responds to probes", async () => {
  const { read, elapse } = setUp(() => Promise.resolve());
  const response = Promise.withResolvers<string>();
  const slow = read(response.promise);
  await elapse(10_000);
  assertEquals(slow.outcome, "pending");
  response.resolve("done");
  await elapse(0);
  assertEquals(slow.outcome, "done");
});

Deno.test("broker monitor: a read fails at the first probe if the connection is refused", async () => {
  const { read, elapse } = setUp(() => Promise.reject(new ConnectionError("refused")));
  const stuck = read(never());
  await elapse(1_000);
  assertEquals(stuck.outcome, "broker 2 is not responding");
});

Deno.test("broker monitor: reads of a hung broker fail immediately until it responds again", async () => {
  const probe = Promise.withResolvers<void>();
  const { read, elapse } = setUp(() => probe.promise);
  const first = read(never());
  await elapse(3_000);
  const second = read(never());
  await elapse(0);
  assertEquals([first.outcome, second.outcome], Array(2).fill("broker 2 is not responding"));
  probe.resolve();
  await elapse(0);
  const third = read(Promise.resolve("done"));
  await elapse(0);
  assertEquals(third.outcome, "done");
});

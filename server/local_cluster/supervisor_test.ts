import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import type { ChildListener, NodeExit } from "./child_node.ts";
import { ATTEMPTS_MAX } from "./restart_backoff.ts";
import { ClusterFailedError, Supervisor } from "./supervisor.ts";

const READY = '{"level":"info","message":"takhin is ready"}';
const KILLED: NodeExit = { code: 137, signal: "SIGKILL", lastErrorLine: "" };

interface FakeNode extends ChildListener {
  readonly file: string;
  readonly signals: string[];
  end(how: NodeExit): void;
}

/** Yields to the event loop once. */
const nextIteration = () => new Promise((resolve) => setTimeout(resolve, 0));

/** Creates a supervisor of three fake nodes that the test controls. */
function supervised() {
  const clock = new ManualClock();
  const started: FakeNode[] = [];
  const events: string[] = [];
  const supervisor = new Supervisor({
    configFiles: new Map([1, 2, 3].map((id) => [id, `node-${id}`])),
    clock,
    logger: {
      ...silentLog,
      warn: (_, fields) => events.push(`${fields!.node} ${fields!.cause} ${fields!.delayMs}`),
    },
    onLog: () => {},
    onError: () => {},
    launch(file, listener) {
      const { promise: ended, resolve: end } = Promise.withResolvers<NodeExit>();
      const signals: string[] = [];
      started.push({ file, signals, end, ...listener });
      const stop = () => Promise.resolve(void signals.push("input closed"));
      return { pid: 1, ended, stop, signal: (signal) => void signals.push(signal) };
    },
  });
  return { clock, started, events, supervisor };
}

Deno.test("Supervisor: the cluster is ready once every node has logged that it is ready", async () => {
  const { started, supervisor } = supervised();
  let isReady = false;
  const ready = supervisor.start().then(() => isReady = true);
  assertEquals(started.map(({ file }) => file), ["node-1", "node-2", "node-3"]);
  for (const node of started) {
    assertEquals(isReady, false);
    node.onLog(READY);
    await nextIteration();
  }
  await ready;
});

Deno.test("Supervisor: a node that exits is restarted after a backoff, and the cause is logged", async () => {
  const { clock, started, events, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  started[1].end(KILLED);
  await nextIteration();
  assertEquals(events, ["2 killed by SIGKILL 500"]);
  clock.advance(499);
  assertEquals(started.length, 3);
  clock.advance(1);
  assertEquals(started.map(({ file }) => file), ["node-1", "node-2", "node-3", "node-2"]);
  started[3].end({ code: 2, signal: null, lastErrorLine: "takhin: the port is taken" });
  await nextIteration();
  assertEquals(events[1], "2 exit code 2: takhin: the port is taken 1000");
});

Deno.test("Supervisor: startup fails if a node's configuration is invalid", async () => {
  const { started, supervisor } = supervised();
  const ready = supervisor.start();
  started[0].onLog(READY);
  started[2].end({ code: 2, signal: null, lastErrorLine: "takhin: the port is taken" });
  await assertRejects(() => ready, ClusterFailedError, "node 3 failed to start: exit code 2");
});

Deno.test("Supervisor: nodes stop one at a time, and none is restarted", async () => {
  const { clock, started, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  started[0].end(KILLED);
  await nextIteration();
  let isDone = false;
  const stopped = supervisor.stop().then(() => isDone = true);
  for (const node of [started[2], started[1]]) {
    assertEquals([isDone, node.signals], [false, ["input closed"]]);
    node.end({ code: 0, signal: null, lastErrorLine: "" });
    await nextIteration();
  }
  await stopped;
  clock.advance(1_000_000);
  assertEquals(started.length, 3);
});

Deno.test("Supervisor: fails once every node has used up its restarts", async () => {
  const { clock, started, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  for (let i = 0; i <= ATTEMPTS_MAX; i++) {
    for (const node of started.slice(-3)) node.end(KILLED);
    await nextIteration();
    clock.advance(30_000);
  }
  const error = await supervisor.ended;
  assert(error.message.includes("killed by SIGKILL"), error.message);
  assertEquals(started.length, 3 * (ATTEMPTS_MAX + 1));
});

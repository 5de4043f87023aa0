import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import type { ChildListener, NodeEnd } from "./child_node.ts";
import { ATTEMPTS_MAX } from "./restarts.ts";
import { ClusterFailedError, Supervisor } from "./supervisor.ts";

const READY = '{"level":"info","message":"takhin is ready"}';
const KILLED: NodeEnd = { code: 137, signal: "SIGKILL", lastWords: "" };

interface FakeNode extends ChildListener {
  readonly file: string;
  readonly signals: string[];
  end(how: NodeEnd): void;
}

/** Lets everything run that waits for nothing but its turn. */
const turn = () => new Promise((resolve) => setTimeout(resolve, 0));

/** A supervisor of three nodes that do what the test has them do. */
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
      const { promise: ended, resolve: end } = Promise.withResolvers<NodeEnd>();
      const signals: string[] = [];
      started.push({ file, signals, end, ...listener });
      return { pid: 1, ended, signal: (signal) => void signals.push(signal) };
    },
  });
  return { clock, started, events, supervisor };
}

Deno.test("supervisor: the cluster is ready once every node has said so", async () => {
  const { started, supervisor } = supervised();
  let isReady = false;
  const ready = supervisor.start().then(() => isReady = true);
  assertEquals(started.map(({ file }) => file), ["node-1", "node-2", "node-3"]);
  for (const node of started) {
    assertEquals(isReady, false);
    node.onLog(READY);
    await turn();
  }
  await ready;
});

Deno.test("supervisor: a node that has died is started again after a while, and the cause is told", async () => {
  const { clock, started, events, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  started[1].end(KILLED);
  await turn();
  assertEquals(events, ["2 killed by SIGKILL 500"]);
  clock.advance(499);
  assertEquals(started.length, 3);
  clock.advance(1);
  assertEquals(started.map(({ file }) => file), ["node-1", "node-2", "node-3", "node-2"]);
  started[3].end({ code: 2, signal: null, lastWords: "takhin: the port is taken" });
  await turn();
  assertEquals(events[1], "2 exit code 2: takhin: the port is taken 1000");
});

Deno.test("supervisor: a cluster whose node cannot start as it is told to does not start", async () => {
  const { started, supervisor } = supervised();
  const ready = supervisor.start();
  started[0].onLog(READY);
  started[2].end({ code: 2, signal: null, lastWords: "takhin: the port is taken" });
  await assertRejects(() => ready, ClusterFailedError, "node 3 cannot start: exit code 2");
});

Deno.test("supervisor: nodes stop one after the other, and none is started again", async () => {
  const { clock, started, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  started[0].end(KILLED);
  await turn();
  let isDone = false;
  const stopped = supervisor.stop().then(() => isDone = true);
  for (const node of [started[2], started[1]]) {
    assertEquals([isDone, node.signals], [false, ["SIGTERM"]]);
    node.end({ code: 0, signal: null, lastWords: "" });
    await turn();
  }
  await stopped;
  clock.advance(1_000_000);
  assertEquals(started.length, 3);
});

Deno.test("supervisor: it gives up once no node is left that could be started again", async () => {
  const { clock, started, supervisor } = supervised();
  void supervisor.start();
  started.forEach(({ onLog }) => onLog(READY));
  for (let i = 0; i <= ATTEMPTS_MAX; i++) {
    for (const node of started.slice(-3)) node.end(KILLED);
    await turn();
    clock.advance(30_000);
  }
  const error = await supervisor.ended;
  assert(error.message.includes("killed by SIGKILL"), error.message);
  assertEquals(started.length, 3 * (ATTEMPTS_MAX + 1));
});

import { assert, assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { onLauncherGone, type ProcessInfo, processInfo } from "./launcher.ts";

/** Processes as `npx deno task start` makes them: 10 is npm, 13 the program. */
const family = () =>
  new Map<number, ProcessInfo>([
    [1, { parent: 0, commandLine: "init" }],
    [9, { parent: 1, commandLine: "bash" }],
    [10, { parent: 9, commandLine: "npm exec deno task start" }],
    [11, { parent: 10, commandLine: "sh -c 'deno' task start" }],
    [12, { parent: 11, commandLine: "deno task start" }],
    [13, { parent: 12, commandLine: "deno run main.ts start" }],
  ]);

function watch(processes: ReadonlyMap<number, ProcessInfo>) {
  const clock = new ManualClock();
  const seen = { gone: 0 };
  const timer = onLauncherGone(12, () => seen.gone++, clock, (pid) => processes.get(pid) ?? null);
  return { clock, seen, timer };
}

Deno.test("launcher: the package's own command is one, with npx and without", () => {
  const processes = family();
  processes.set(12, { parent: 11, commandLine: "takhin" });
  const byNpx = watch(processes);
  processes.set(12, { parent: 9, commandLine: "takhin" });
  const alone = watch(processes);
  byNpx.clock.advance(1000);
  alone.clock.advance(1000);
  assertEquals([byNpx.seen.gone, alone.seen.gone], [1, 0]);
  processes.delete(12);
  alone.clock.advance(1000);
  assertEquals(alone.seen.gone, 1);
});

Deno.test("launcher: the program hears of it when any process up to npx has gone", () => {
  for (const ended of [10, 11, 12]) {
    const processes = family();
    const { clock, seen } = watch(processes);
    clock.advance(10_000);
    assertEquals(seen.gone, 0);
    processes.delete(ended);
    for (const [pid, info] of processes) {
      if (info.parent === ended) processes.set(pid, { ...info, parent: 1 });
    }
    clock.advance(10_000);
    assertEquals(seen.gone, 1, `after ${ended}`);
  }
});

Deno.test("launcher: a terminal that is closed does not concern it", () => {
  const processes = family();
  const { clock, seen } = watch(processes);
  processes.delete(9);
  processes.set(10, { parent: 1, commandLine: "npm exec deno task start" });
  clock.advance(10_000);
  assertEquals(seen.gone, 0);
});

Deno.test("launcher: without npx nothing is watched", () => {
  const processes = family();
  processes.set(10, { parent: 9, commandLine: "npm run start" });
  assertEquals(watch(processes).timer, null);
  assertEquals(watch(new Map()).timer, null);
});

Deno.test({
  name: "launcher: this process is found with its parent",
  ignore: Deno.build.os !== "linux", // Others have no /proc; npm's shells hand signals on there.
  fn() {
    const info = processInfo(Deno.pid);
    assertEquals(info?.parent, Deno.ppid);
    assert(info?.commandLine.includes("deno"), info?.commandLine);
    assertEquals(processInfo(2 ** 31 - 1), null);
  },
});

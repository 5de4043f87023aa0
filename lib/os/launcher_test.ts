import { assert, assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { onLauncherExit, type ProcessInfo, processInfo } from "./launcher.ts";

/** The process tree of `npx deno task start`: 10 is npm, and 13 is the program. */
const processTree = () =>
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
  const seen = { exits: 0 };
  const timer = onLauncherExit(12, () => seen.exits++, clock, (pid) => processes.get(pid) ?? null);
  return { clock, seen, timer };
}

Deno.test("onLauncherExit() treats the takhin command as a launcher, with or without npx", () => {
  const processes = processTree();
  processes.set(12, { parent: 11, commandLine: "takhin" });
  const byNpx = watch(processes);
  processes.set(12, { parent: 9, commandLine: "takhin" });
  const alone = watch(processes);
  byNpx.clock.advance(1000);
  alone.clock.advance(1000);
  assertEquals([byNpx.seen.exits, alone.seen.exits], [1, 0]);
  processes.delete(12);
  alone.clock.advance(1000);
  assertEquals(alone.seen.exits, 1);
});

Deno.test("onLauncherExit() fires if any ancestor up to npx exits", () => {
  for (const exited of [10, 11, 12]) {
    const processes = processTree();
    const { clock, seen } = watch(processes);
    clock.advance(10_000);
    assertEquals(seen.exits, 0);
    processes.delete(exited);
    for (const [pid, info] of processes) {
      if (info.parent === exited) processes.set(pid, { ...info, parent: 1 });
    }
    clock.advance(10_000);
    assertEquals(seen.exits, 1, `after process ${exited} exited`);
  }
});

Deno.test("onLauncherExit() ignores the exit of the shell that started npx", () => {
  const processes = processTree();
  const { clock, seen } = watch(processes);
  processes.delete(9);
  processes.set(10, { parent: 1, commandLine: "npm exec deno task start" });
  clock.advance(10_000);
  assertEquals(seen.exits, 0);
});

Deno.test("onLauncherExit() returns null if there is no launcher", () => {
  const processes = processTree();
  processes.set(10, { parent: 9, commandLine: "npm run start" });
  assertEquals(watch(processes).timer, null);
  assertEquals(watch(new Map()).timer, null);
});

Deno.test({
  name: "processInfo() returns the parent and command line of this process",
  // Other systems have no /proc, and their shells forward signals.
  ignore: Deno.build.os !== "linux",
  fn() {
    const info = processInfo(Deno.pid);
    assertEquals(info?.parent, Deno.ppid);
    assert(info?.commandLine.includes("deno"), info?.commandLine);
    assertEquals(processInfo(2 ** 31 - 1), null);
  },
});

import { sumOf } from "../../lib/collections/sum.ts";
import { assert, assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryBudget, type MemoryKill } from "./memory_budget.ts";

const MIB = 2 ** 20;
const STEP_MS = 10;

interface FakeChild {
  readonly pid: number;
  mib: number;
  killed: MemoryKill | null;
  exit(): Promise<void>;
}

/** A cgroup whose free memory is always filled by the page cache. */
class FakeCgroup {
  readonly clock = new ManualClock();
  readonly node = this.addNode();
  reads = 0;
  private readonly children = new Set<FakeChild>();
  private nextPid = 2 ** 23;

  constructor(public limitMib: number | null, public nodeMib: number) {}

  get usedMib(): number {
    return this.nodeMib + sumOf([...this.children], ({ mib }) => mib);
  }

  addNode(): MemoryBudget {
    const readProcFile = (path: string) => this.read(path);
    return new MemoryBudget({ clock: this.clock, logger: new LogRecorder(), readProcFile });
  }

  spawn(mib: number, { node = this.node, isEssential = false } = {}): FakeChild {
    const { promise: exited, resolve } = Promise.withResolvers<void>();
    const exit = () => {
      this.children.delete(child);
      resolve();
      return exited;
    };
    const child: FakeChild = { pid: this.nextPid++, mib, killed: null, exit };
    this.children.add(child);
    const kill = (reason: MemoryKill) => child.killed = reason;
    node.add({ name: "a child", pid: child.pid, isEssential, exited, kill });
    return child;
  }

  private read(path: string): string | null {
    this.reads++;
    const { limitMib, usedMib, children } = this;
    if (path.endsWith("/memory.max")) return limitMib === null ? "max" : `${limitMib * MIB}`;
    if (path.endsWith("/memory.stat")) {
      return `anon ${Math.round(usedMib * MIB)}\nfile ${Math.round((limitMib! - usedMib) * MIB)}`;
    }
    if (path.endsWith("/cgroup.procs")) return Array.from(children, ({ pid }) => pid).join("\n");
    if (path.endsWith("/oom_score_adj")) return "1000";
    if (!path.endsWith("/status")) return null;
    const child = [...children].find(({ pid }) => path === `/proc/${pid}/status`);
    const kibibytes = Math.round((child?.mib ?? this.nodeMib) * 1024);
    return `VmRSS: ${kibibytes + 90_000} kB\nRssAnon: ${kibibytes} kB`;
  }
}

Deno.test("memory budget: only a leaking child is killed, and before the limit, whichever node owns it", () => {
  const scenarios = fc.record({
    limitMib: fc.integer({ min: 512, max: 8192 }),
    nodeShare: fc.double({ min: 0.05, max: 0.25, noNaN: true }),
    otherShares: fc.array(fc.double({ min: 0.01, max: 0.08, noNaN: true }), { maxLength: 3 }),
    mibPerSecond: fc.integer({ min: 200, max: 2000 }),
    idleMs: fc.nat(3000),
    isShared: fc.boolean(),
  });
  fc.assert(fc.property(scenarios, ({ limitMib, nodeShare, otherShares, ...leak }) => {
    const cgroup = new FakeCgroup(limitMib, limitMib * nodeShare);
    const others = otherShares.map((share) => cgroup.spawn(limitMib * share));
    const leaking = cgroup.spawn(10, { node: leak.isShared ? cgroup.addNode() : cgroup.node });
    cgroup.clock.advance(leak.idleMs);
    while (leaking.killed === null) {
      leaking.mib += leak.mibPerSecond * STEP_MS / 1000;
      assert(cgroup.usedMib < limitMib, "the kernel would have killed the cgroup");
      cgroup.clock.advance(STEP_MS);
    }
    cgroup.clock.advance(1_000);
    assert(leaking.killed.isOversized && cgroup.usedMib > limitMib * 0.79);
    assertEquals(others.filter(({ killed }) => killed !== null), []);
  }));
});

Deno.test("memory budget: a large child is spared if another node's child is larger", () => {
  const cgroup = new FakeCgroup(1024, 200);
  const children = [cgroup.spawn(200), cgroup.spawn(450, { node: cgroup.addNode() })];
  cgroup.clock.advance(1_000);
  assertEquals(children.map(({ killed }) => killed?.isOversized), [undefined, true]);
});

Deno.test("memory budget: a grown node kills workers late, one at a time, and before the service process", async () => {
  const cgroup = new FakeCgroup(512, 300);
  const children = [cgroup.spawn(70, { isEssential: true }), cgroup.spawn(50), cgroup.spawn(40)];
  const kills = () => {
    cgroup.clock.advance(1_000);
    return children.map(({ killed }) => killed?.isOversized);
  };
  assertEquals([kills(), cgroup.node.shortage], [[undefined, undefined, undefined], null]);
  cgroup.nodeMib = 340;
  assertEquals(kills(), [undefined, false, undefined]);
  assertStringIncludes(
    cgroup.node.shortage!,
    "only 50 MiB: 500 MiB of the cgroup's limit of 512 MiB were in use, 340 MiB of them by the node",
  );
  cgroup.nodeMib = 390;
  await children[1].exit();
  assertEquals(kills(), [undefined, false, false]);
  await children[2].exit();
  cgroup.clock.advance(11 * 60_000);
  assertEquals([children[0].killed, cgroup.node.shortage], [null, null]);
});

Deno.test("memory budget: a worker is admitted only if it fits next to those that are starting", () => {
  const cgroup = new FakeCgroup(512, 400);
  assertEquals(cgroup.node.admitWorker(), null);
  cgroup.spawn(1);
  assertStringIncludes(cgroup.node.admitWorker()!, "Raise the memory limit");
  assertStringIncludes(cgroup.node.shortage!, "could not start");
  cgroup.limitMib = 1024;
  assertEquals(cgroup.node.admitWorker(), null);
});

Deno.test("memory budget: a limit that is set later applies, and nothing is read without children", async () => {
  const cgroup = new FakeCgroup(null, 100);
  const first = cgroup.spawn(900);
  const second = cgroup.spawn(50);
  cgroup.clock.advance(5_000);
  assertEquals([first.killed, cgroup.node.admitWorker()], [null, null]);
  cgroup.limitMib = 1100;
  cgroup.clock.advance(1_000);
  assertEquals(first.killed?.isOversized, true);
  await Promise.all([first.exit(), second.exit()]);
  cgroup.reads = 0;
  cgroup.clock.advance(5_000);
  assertEquals(cgroup.reads, 0);
});

Deno.test("memory budget: a large child of steady size is not blamed for a spike of other processes", async () => {
  const cgroup = new FakeCgroup(1024, 300);
  const steady = cgroup.spawn(300);
  cgroup.clock.advance(120_000);
  cgroup.nodeMib = 620;
  cgroup.clock.advance(10_000);
  assertEquals([steady.killed, cgroup.node.shortage], [null, null]);
  cgroup.nodeMib = 680;
  cgroup.clock.advance(1_000);
  assertEquals(steady.killed?.isOversized, false);
  await steady.exit();
  for (const [laterMs, isOversized] of [[0, false], [10 * 60_000, true]] as const) {
    cgroup.clock.advance(laterMs);
    const restarted = cgroup.spawn(300);
    cgroup.clock.advance(1_000);
    assertEquals(restarted.killed?.isOversized, isOversized);
    await restarted.exit();
  }
});

Deno.test("memory budget: a slow leak is killed rather than a larger child of steady size", () => {
  const cgroup = new FakeCgroup(1024, 300);
  const children = [cgroup.spawn(300), cgroup.spawn(40)];
  while (children.every(({ killed }) => killed === null)) {
    children[1].mib += 1;
    cgroup.clock.advance(5_000);
  }
  assertEquals(children.map(({ killed }) => killed?.isOversized), [undefined, true]);
});

Deno.test("memory budget: a leak in a small cgroup costs no other child, and is reported", () => {
  const cgroup = new FakeCgroup(256, 80);
  const children = [cgroup.spawn(50, { isEssential: true }), cgroup.spawn(40), cgroup.spawn(40)];
  while (children.every(({ killed }) => killed === null)) {
    children[2].mib += 2;
    cgroup.clock.advance(STEP_MS);
  }
  assertEquals(children.map(({ killed }) => killed?.isOversized), [undefined, undefined, false]);
  assertStringIncludes(cgroup.node.shortage!, "of the cgroup's limit of 256 MiB");
});

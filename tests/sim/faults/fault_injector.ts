/** What happens to a cluster: processes die or hang, machines lose power, links are cut, connections break. */
import type { World } from "../core/simulation.ts";
import { inside } from "../checks/invariants.ts";
import { randomIoError } from "./io_errors.ts";
import type { Machine } from "../core/machine.ts";
import type { Moves } from "../clients/reassigner.ts";
import type { Network } from "../core/network.ts";
import type { Place } from "../clients/simulated_client.ts";
import type { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { lackingIn } from "../checks/health.ts";

/** How long each trouble lasts at most, in milliseconds. */
const SHORT_MS_MAX = 150;
const LONG_MS_MAX = 1500;

/** The time that a node has to shut down without a quorum, and with one, in milliseconds. */
const GRACE_MS = 2200;
const STOP_MS_MAX = 15_000;

/** How many changes of its disk a process gets past, at most, before it is killed at one. */
const CHANGES_MAX = 100;
const STARTUP_CHANGES_MAX = 40;

export const DEFAULT_KINDS = [
  "kill",
  "kill",
  "killAll",
  "killAtChange",
  "losePower",
  "killAllAndLosePower",
  "leaveOne",
  "wipe",
  "move",
  "fillDisk",
  "slowDisk",
  "restart",
  "hang",
  "isolate",
  "cutLink",
  "breakConnections",
  "restartAll",
  "interruptStartup",
  "isolateController",
  "failIo",
] as const;
export type Trouble = typeof DEFAULT_KINDS[number];

/** These faults cause elections, truncations and checkpoints, so an I/O fault has writes to hit. */
const CAUSES_OF_WRITES: readonly Trouble[] = [
  "kill",
  "restart",
  "isolateController",
  "isolateController",
  "move",
];

/** An I/O fault that has not occurred after this many other faults is withdrawn. */
const CAUSES_MAX = 2;

export class Troubles {
  private readonly world: World;
  private readonly network: Network;
  private readonly machines: readonly Machine[];
  private readonly moves: Moves;

  /** @param places The partitions that may be reassigned. */
  constructor(
    cluster: SimulatedCluster,
    private readonly places: readonly Place[],
    private readonly kinds: readonly Trouble[] = DEFAULT_KINDS,
  ) {
    this.world = cluster.world;
    this.network = cluster.network;
    this.machines = cluster.machines;
    this.moves = cluster.moves;
  }

  /** Has one thing after the other happen, some at the same time. */
  async run(count: number): Promise<void> {
    const { world } = this;
    const all: Promise<void>[] = [];
    for (let i = 0; i < count; i++) {
      // Time without faults is the least useful, so this pause is shorter than most faults.
      if (i > 0) await world.pause(world.between(1, SHORT_MS_MAX * (world.chance(70) ? 1 : 6)));
      const trouble = world.watch(this[world.pick(this.kinds)]());
      all.push(trouble);
      await (world.chance(70) ? trouble : world.pause(world.between(1, LONG_MS_MAX)));
    }
    await Promise.all(all);
  }

  private last(): Promise<void> {
    const { world } = this;
    return world.pause(world.between(1, world.chance(70) ? SHORT_MS_MAX : LONG_MS_MAX));
  }

  private get up(): Machine[] {
    return this.machines.filter(({ isUp }) => isUp);
  }

  private async kill(): Promise<void> {
    const { up } = this;
    if (up.length === 0) return;
    const machine = this.world.pick(up);
    machine.end("killed");
    await this.last();
    machine.start();
  }

  private async killAtChange(): Promise<void> {
    const { up, world } = this;
    if (up.length === 0) return;
    const machine = world.pick(up);
    await machine.endAtChange(world.between(0, CHANGES_MAX), this.last());
    if (machine.isUp) return;
    world.count("killed at a change of its disk");
    machine.start();
  }

  private async fillDisk(): Promise<void> {
    const { up } = this;
    if (up.length === 0) return;
    const machine = this.world.pick(up);
    await machine.fillDisk();
    await this.last();
    machine.start();
  }

  private async slowDisk(): Promise<void> {
    const { up } = this;
    if (up.length > 0) await this.world.pick(up).slowDisk(this.last());
  }

  /** One keeps everything, is cut off and comes back; the others must wait for it. */
  private async leaveOne(): Promise<void> {
    const { world, machines, network } = this;
    if (!await this.becomeInSync()) return;
    const left = world.pick(machines);
    const [first, second] = machines.filter((machine) => machine !== left);
    first.end("power lost");
    second.end("killed");
    await this.last();
    world.count("only one left");
    // Mostly the others must do without it before they have what they lost.
    const isEarly = world.chance(70);
    if (isEarly) network.isolated.add(left.id);
    for (const machine of [first, second]) machine.start();
    await this.last();
    network.isolated.add(left.id);
    await this.last();
    this.heal();
  }

  /** Nobody can say afterwards which of them has lost something. */
  private async killAllAndLosePower(): Promise<void> {
    if (await this.becomeInSync()) await this.killAll(this.world.pick(this.machines));
  }

  private async killAll(powerless?: Machine): Promise<void> {
    const { up } = this;
    for (const machine of up) machine.end(machine === powerless ? "power lost" : "killed");
    for (const machine of up) {
      await this.world.pause(this.world.between(0, SHORT_MS_MAX));
      machine.start();
    }
  }

  /** Only where the others have everything: what all have lost is lost. */
  private async losePower(): Promise<void> {
    if (!await this.becomeInSync()) return;
    const machine = this.world.pick(this.machines);
    machine.end("power lost");
    await this.last();
    machine.start();
  }

  /** Waits a while until each has everything. Returns whether it is so. */
  private async becomeInSync(): Promise<boolean> {
    const { world } = this;
    const deadline = world.nowMs + LONG_MS_MAX;
    while (!this.areInSync && world.nowMs < deadline) await world.pause(SHORT_MS_MAX / 10);
    return this.areInSync;
  }

  /** A machine gets an empty disk. */
  private async wipe(): Promise<void> {
    if (!await this.becomeInSync()) return;
    const machine = this.world.pick(this.machines);
    machine.end("killed");
    machine.wipe();
    await this.last();
    machine.start();
  }

  /** Replicas go elsewhere, leaders and coordinators among them. */
  private async move(): Promise<void> {
    if (this.places.length === 0) return;
    await this.moves.move(this.world.pick(this.places), () => this.last());
  }

  private get areInSync(): boolean {
    return lackingIn(this.machines).length === 0;
  }

  private async restart(): Promise<void> {
    const ready = this.machines.filter(({ broker }) => broker !== null);
    if (ready.length < this.machines.length) return;
    const machine = this.world.pick(ready);
    // A slow disk prolongs the shutdown, so metadata changes arrive during it.
    if (this.world.chance(30)) this.world.watch(machine.slowDisk(this.last()));
    await this.stop(machine);
    await this.last();
    machine.start();
  }

  /** A graceful shutdown must not stall. Without a quorum it may, and a supervisor then kills the node. */
  private async stop(machine: Machine): Promise<void> {
    const { world } = this;
    const hasQuorum = () => this.up.length > this.machines.length / 2;
    const timers = [
      world.clock.schedule(GRACE_MS, () => hasQuorum() || machine.end("killed")),
      world.clock.schedule(STOP_MS_MAX, () => world.fail(`node ${machine.id} does not shut down`)),
    ];
    await machine.stop();
    for (const timer of timers) timer.cancel();
  }

  /** Stops all nodes, each gracefully or not, and starts them in another order. */
  private async restartAll(): Promise<void> {
    const { world, machines } = this;
    await this.becomeInSync();
    const gracefulPercent = world.pick([50, 100, 100]);
    for (const machine of world.shuffled(machines)) {
      if (world.chance(gracefulPercent)) await this.stop(machine);
      else machine.end("killed");
    }
    world.count("all restarted");
    for (const machine of world.shuffled(machines)) {
      machine.start();
      await this.last();
    }
  }

  /** Restarts a node, and stops it again at a random point of its startup. */
  private async interruptStartup(): Promise<void> {
    const { world } = this;
    const machine = world.pick(this.machines);
    if (world.chance(50)) await this.stop(machine);
    machine.end("killed");
    const started = machine.start().then(() => {});
    if (world.chance(70)) {
      const isOver = Promise.race([started, world.pause(LONG_MS_MAX)]);
      await machine.endAtChange(world.between(0, STARTUP_CHANGES_MAX), isOver);
    } else {
      await world.pause(world.between(0, SHORT_MS_MAX + machine.loadingMsMax));
      await machine.abortStartup();
    }
    await this.last();
    machine.start();
  }

  /** The node must either keep working or exit. If it exits, a supervisor restarts it. */
  private async failIo(): Promise<void> {
    const { world } = this;
    const machine = world.pick(this.machines);
    if (world.chance(20)) {
      machine.end("killed");
      machine.start();
    }
    let hasEnded = false;
    world.watch(machine.exited.then(async (error) => {
      hasEnded = true;
      if (error === null) return;
      await world.pause(world.between(1, SHORT_MS_MAX));
      machine.start();
    }));
    const isOver = Promise.withResolvers<void>();
    const failure = randomIoError(world);
    let hasFailed = false;
    const failing = machine.failIo((operation, path) => {
      const error = failure(operation, path);
      hasFailed ||= error !== null;
      return error;
    }, isOver.promise);
    for (let i = 0; i < CAUSES_MAX && !hasFailed && !hasEnded; i++) {
      await this[world.pick(CAUSES_OF_WRITES)]();
      await this.last();
    }
    isOver.resolve();
    await failing;
  }

  /** Clients still reach the active controller, but the other voters do not, and may elect another. */
  private async isolateController(): Promise<void> {
    const { world, machines } = this;
    const controller = machines.find(({ id, broker }) =>
      broker !== null && inside(broker).metadata.raft.leaderAndEpoch.leaderId === id
    );
    if (controller === undefined) return;
    world.count("controller isolated");
    for (const other of machines) this.cut(controller.id, other.id);
    await world.pause(world.between(1, LONG_MS_MAX));
    if (world.chance(30)) controller.end("killed");
    this.heal();
    await this.last();
    controller.start();
  }

  private async hang(): Promise<void> {
    const { up } = this;
    if (up.length === 0) return;
    const machine = this.world.pick(up);
    machine.hang();
    await this.last();
    machine.resume();
  }

  private async isolate(): Promise<void> {
    const { id } = this.world.pick(this.machines);
    for (const other of this.machines) this.cut(id, other.id);
    // Without that, clients reach it all the time.
    if (this.world.chance(30)) this.network.isolated.add(id);
    await this.last();
    this.heal();
  }

  private async cutLink(): Promise<void> {
    const [from, to] = [this.world.pick(this.machines), this.world.pick(this.machines)];
    if (this.world.chance(50)) this.cut(from.id, to.id);
    else this.cutOneWay(from.id, to.id);
    await this.last();
    this.heal();
  }

  private cut(a: number, b: number): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  private cutOneWay(from: number, to: number): void {
    if (from === to) return;
    this.world.tell(`nothing gets from ${from} to ${to}`);
    this.world.count("cut");
    this.network.cut(from, to);
  }

  private heal(): void {
    this.world.tell("all links work");
    this.network.heal();
  }

  private async breakConnections(): Promise<void> {
    for (let i = this.world.between(1, 10); i > 0; i--) {
      this.network.breakOne();
      await this.world.pause(this.world.between(0, 20));
    }
  }
}

/**
 * A network between machines: each connection delivers in its order, with delays of its own. Links are cut,
 * one way or both; what was sent meanwhile arrives later, as with TCP. Connections break, or only hang.
 */
import type { Connect, Listen, ListeningSocket, Socket } from "../../../lib/net/sockets.ts";
import type { World } from "./simulation.ts";
import type { Life } from "./simulated_process.ts";

/** How long after a loss something is sent again, in milliseconds. */
const RETRANSMIT_MS = 20;

const hostname = (machine: number) => `10.0.0.${machine}`;
const machineOf = (name: string) => Number(name.slice(name.lastIndexOf(".") + 1));

/** A process at its machine. */
export interface Host {
  readonly machine: number;
  readonly life: Life;
}

/** One direction of a connection. */
class Wire {
  private readonly underway: { readonly atMs: number; readonly bytes: Uint8Array | null }[] = [];
  private isPumping = false;
  private readonly arrived: Uint8Array[] = [];
  private hasEnded = false;
  private onChange: (() => void) | null = null;

  constructor(
    private readonly network: Network,
    private readonly from: Host,
    private readonly to: Host,
  ) {}

  /** Sends something, or the end. */
  send(bytes: Uint8Array | null): void {
    const { network, underway } = this;
    const atMs = network.world.clock.now() + network.latencyMs();
    underway.push({ atMs: Math.max(atMs, underway.at(-1)?.atMs ?? 0), bytes });
    this.pump();
  }

  private pump(): void {
    const [next] = this.underway;
    if (this.isPumping || next === undefined) return;
    this.isPumping = true;
    const { clock } = this.network.world;
    clock.schedule(next.atMs - clock.now(), () => this.arrive());
  }

  private arrive(): void {
    const { network, underway } = this;
    const { clock } = network.world;
    if (network.isCut(this.from.machine, this.to.machine)) {
      clock.schedule(RETRANSMIT_MS, () => this.arrive());
      return;
    }
    this.isPumping = false;
    while (underway.length > 0 && underway[0].atMs <= clock.now()) {
      const { bytes } = underway.shift()!;
      this.to.life.run(() => this.take(bytes));
    }
    this.pump();
  }

  private take(bytes: Uint8Array | null): void {
    if (bytes === null) this.hasEnded = true;
    else if (!this.hasEnded) this.arrived.push(bytes);
    this.onChange?.();
  }

  /** Nothing more is read from here. */
  end(): void {
    this.take(null);
  }

  /** Whatever is on the way is lost. */
  lose(): void {
    this.underway.length = 0;
  }

  get isOver(): boolean {
    return this.hasEnded;
  }

  async read(target: Uint8Array): Promise<number | null> {
    while (this.arrived.length === 0 && !this.hasEnded) {
      await new Promise<void>((resolve) => this.onChange = resolve);
    }
    const chunk = this.arrived.shift();
    if (chunk === undefined) return null;
    const length = Math.min(chunk.length, target.length);
    target.set(chunk.subarray(0, length));
    if (length < chunk.length) this.arrived.unshift(chunk.subarray(length));
    return length;
  }
}

interface Connection {
  readonly up: Wire;
  readonly down: Wire;
  readonly client: Host;
  readonly server: Host;
}

function socketOf(incoming: Wire, outgoing: Wire, local: Deno.NetAddr, remote: Deno.NetAddr) {
  let isClosed = false;
  const socket: Socket = {
    localAddr: local,
    remoteAddr: remote,
    read: (target) => incoming.read(target),
    write(bytes) {
      if (isClosed || incoming.isOver) {
        return Promise.reject(new Deno.errors.BrokenPipe("the other end has gone"));
      }
      outgoing.send(bytes.slice());
      return Promise.resolve(bytes.length);
    },
    close() {
      if (isClosed) return;
      isClosed = true;
      incoming.end();
      outgoing.send(null);
    },
    setNoDelay() {},
    setKeepAlive() {},
  };
  return socket;
}

class Listener implements ListeningSocket {
  private readonly arrived: Socket[] = [];
  private onChange: (() => void) | null = null;
  isClosed = false;

  constructor(readonly host: Host, readonly addr: Deno.NetAddr) {}

  arrive(socket: Socket): void {
    this.arrived.push(socket);
    this.host.life.run(() => this.onChange?.());
  }

  async accept(): Promise<Socket> {
    while (this.arrived.length === 0 && !this.isClosed) {
      await new Promise<void>((resolve) => this.onChange = resolve);
    }
    if (this.isClosed) throw new Deno.errors.BadResource("the listener is closed");
    return this.arrived.shift()!;
  }

  close(): void {
    this.isClosed = true;
    for (const socket of this.arrived.splice(0)) socket.close();
    this.onChange?.();
  }
}

export class Network {
  private readonly listeners = new Map<string, Listener>();
  private connections: Connection[] = [];
  private readonly cuts = new Set<string>();
  /** Machines that nobody reaches, and that reach nobody. */
  readonly isolated = new Set<number>();
  private lastPort = 50_000;
  /** How long something is on the way at most, in milliseconds. */
  latencyMsMax = 3;

  constructor(readonly world: World) {}

  latencyMs(): number {
    // Now and then something takes a way of its own.
    const { world, latencyMsMax } = this;
    return world.between(0, world.chance(1) ? 20 * latencyMsMax : latencyMsMax);
  }

  cut(from: number, to: number): void {
    this.cuts.add(`${from} ${to}`);
  }

  heal(): void {
    this.cuts.clear();
    this.isolated.clear();
  }

  isCut(from: number, to: number): boolean {
    const { cuts, isolated } = this;
    return (cuts.size > 0 && cuts.has(`${from} ${to}`)) || isolated.has(from) || isolated.has(to);
  }

  listen(host: Host): Listen {
    return ({ port }) => {
      const address = { transport: "tcp", hostname: hostname(host.machine), port } as const;
      const listener = new Listener(host, address);
      this.listeners.set(`${host.machine}:${port}`, listener);
      return listener;
    };
  }

  connect(from: Host): Connect {
    return ({ hostname, port, signal }) =>
      new Promise((resolve, reject) => {
        const to = machineOf(hostname);
        signal?.addEventListener("abort", () => reject(signal.reason));
        const attempt = () => {
          if (!from.life.isAlive || signal?.aborted) return;
          if (this.isCut(from.machine, to) || this.isCut(to, from.machine)) {
            this.world.clock.schedule(RETRANSMIT_MS, attempt);
            return;
          }
          const socket = this.open(from, to, port);
          from.life.run(() => {
            if (socket !== null) resolve(socket);
            else reject(new Deno.errors.ConnectionRefused(`nobody listens on ${hostname}:${port}`));
          });
        };
        this.world.clock.schedule(this.latencyMs(), attempt);
      });
  }

  private open(client: Host, to: number, port: number): Socket | null {
    const listener = this.listeners.get(`${to}:${port}`);
    if (listener === undefined || listener.isClosed) return null;
    const server = listener.host;
    const [up, down] = [new Wire(this, client, server), new Wire(this, server, client)];
    const local = {
      transport: "tcp",
      hostname: hostname(client.machine),
      port: ++this.lastPort,
    } as const;
    this.connections = this.connections.filter(({ up, down }) => !up.isOver || !down.isOver);
    this.connections.push({ up, down, client, server });
    listener.arrive(socketOf(up, down, listener.addr, local));
    return socketOf(down, up, local, listener.addr);
  }

  /** A process is no more: its machine closes what it had open. */
  die({ life }: Host): void {
    for (const listener of this.listeners.values()) {
      if (listener.host.life === life) listener.close();
    }
    for (const { up, down, client, server } of this.connections) {
      if (client.life === life) up.send(null);
      if (server.life === life) down.send(null);
    }
  }

  /** Breaks one of the connections, and loses what is on the way there. */
  breakOne(): void {
    const { connections, world } = this;
    if (connections.length === 0) return;
    const { up, down } = world.pick(connections);
    for (const wire of [up, down]) {
      wire.lose();
      wire.send(null);
    }
  }
}

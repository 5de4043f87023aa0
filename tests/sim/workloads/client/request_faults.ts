/** Faults of single requests, as a proxy between a client and a broker can cause them. */
import type { Socket } from "../../../../lib/net/sockets.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { EndTxn } from "../../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../../protocol/messages/28_txn_offset_commit.ts";
import type { Simulation } from "../../core/simulation.ts";

/** A late request arrives after the client has seen its connection fail, and has retried (KAFKA-17754). */
export const REQUEST_FAULTS = [
  "lost request",
  "lost response",
  "late request",
  "late response",
] as const;

const DELAYS_MS_MAX = [100, 400, 2000];

/** The API key follows the length of the frame. */
const API_KEY_POSITION = 4;

/** Faults of these requests are the most dangerous, and therefore more frequent. */
const WEIGHTS = new Map<number, number>([[Produce.key, 2], [EndTxn.key, 6], [
  TxnOffsetCommit.key,
  4,
]]);

export class RequestFaults {
  percent = 0;
  /** The time by which every late request has been sent. */
  drainedMs = 0;
  /** Releases the late request of a client, once its next transaction writes. */
  private readonly onProduce = new Map<string, () => void>();
  /** Connections to this host are reset, as if it advertised a wrong port. */
  refusedHost: string | null = null;
  private drops = 0;

  constructor(private readonly sim: Simulation) {}

  /** Discards all further data of the open connections without a reset, as a NAT gateway can. */
  dropConnections(): void {
    this.sim.log("the clients' connections are dropped silently");
    this.drops++;
  }

  /** The client must write one request at a time. */
  wrap(name: string, socket: Socket, sleep: (ms: number) => Promise<void>): Socket {
    const { sim, drops } = this;
    const isDropped = () => drops < this.drops;
    const disconnected = Promise.withResolvers<null>();
    let isDisconnected = false;
    let stalledUntilMs = 0;
    const write = (bytes: Uint8Array): Promise<number> => {
      if (isDisconnected || isDropped()) return Promise.resolve(bytes.length);
      if (socket.remoteAddr.hostname === this.refusedHost) {
        return Promise.reject(new Deno.errors.ConnectionReset("connection reset"));
      }
      const key = new DataView(bytes.buffer, bytes.byteOffset).getInt16(API_KEY_POSITION);
      if (key === Produce.key) this.onProduce.get(name)?.();
      if (!sim.chance(this.percent * (WEIGHTS.get(key) ?? 1))) return socket.write(bytes);
      const isAimed = (key === EndTxn.key || key === TxnOffsetCommit.key) && sim.chance(50);
      const fault = isAimed ? "late request" : sim.pick(REQUEST_FAULTS);
      const delayMs = fault.startsWith("late") ? sim.between(1, sim.pick(DELAYS_MS_MAX)) : 0;
      sim.count(fault);
      sim.log(`${name}: ${fault} of API ${key}`);
      if (fault === "late response") {
        stalledUntilMs = sim.nowMs + delayMs;
        return socket.write(bytes);
      }
      isDisconnected = true;
      void sleep(1).then(() => disconnected.resolve(null));
      if (fault === "lost request") socket.close();
      else {sim.watch(
          this.forward(
            socket,
            bytes.slice(),
            isAimed ? this.untilNextWrite(name) : this.delay(delayMs),
          ),
        );}
      return Promise.resolve(bytes.length);
    };
    const read = async (target: Uint8Array): Promise<number | null> => {
      const length = await Promise.race([socket.read(target), disconnected.promise]);
      if (sim.nowMs < stalledUntilMs) await sleep(stalledUntilMs - sim.nowMs);
      if (isDropped()) return disconnected.promise;
      return isDisconnected ? null : length;
    };
    return {
      ...socket,
      read,
      write,
      close: () => void (isDisconnected || isDropped() || socket.close()),
    };
  }

  private delay(delayMs: number): Promise<void> {
    this.drainedMs = Math.max(this.drainedMs, this.sim.nowMs + delayMs);
    return this.sim.sleep(delayMs);
  }

  private async untilNextWrite(name: string): Promise<void> {
    const written = new Promise<void>((resolve) => this.onProduce.set(name, resolve));
    await Promise.race([written, this.delay(DELAYS_MS_MAX.at(-1)!)]);
    await this.delay(this.sim.between(5, 40));
  }

  private async forward(socket: Socket, request: Uint8Array, due: Promise<void>): Promise<void> {
    const { sim } = this;
    await due;
    await socket.write(request).catch(() => sim.log("a late request finds its connection closed"));
    await sim.sleep(DELAYS_MS_MAX[0]);
    socket.close();
  }
}

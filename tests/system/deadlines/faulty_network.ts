/** Replaces the libraries' network and clock, so that a test can stop a node and skip the timeouts. */
import { afterIoPoll, systemClock } from "../../../lib/async/clock.ts";
import type { Connect, Socket } from "../../../lib/net/sockets.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { portableClock } from "../../../sdk/runtime/clock.ts";

/**
 * - `stopped`: requests arrive but responses do not, so TLS and SASL handshakes hang too.
 * - `killed`: connections are closed and refused.
 * - `unreachable`: connections are closed, and connecting hangs.
 */
export type Fault = "stopped" | "killed" | "unreachable";

export class FaultyNetwork implements Disposable {
  readonly clock = new ManualClock(Date.now());
  private fault: Fault | null = null;
  private healed = Promise.withResolvers<void>();
  private readonly sockets = new Set<Socket>();
  private readonly original = { connect: Deno.connect, clock: { ...portableClock } };

  constructor(port: number) {
    const connect: Connect = (options) =>
      options.port === port ? this.connect(options) : this.original.connect(options);
    Object.assign(Deno, { connect });
    portableClock.monotonic = () => this.clock.monotonic();
    portableClock.schedule = (delayMs, run) => this.clock.schedule(delayMs, run);
  }

  inject(fault: Fault): void {
    this.fault = fault;
    if (fault !== "stopped") this.sockets.forEach((socket) => socket.close());
  }

  heal(): void {
    this.fault = null;
    this.healed.resolve();
    this.healed = Promise.withResolvers();
  }

  /** Advances the clock in steps until `work` settles. Throws if that takes more than `limitMs`. */
  async within<T>(limitMs: number, work: Promise<T>, stepMs = 500): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => isSettled = true);
    for (let elapsedMs = 0;; elapsedMs += stepMs) {
      await new Promise<void>((resolve) => afterIoPoll(systemClock, resolve));
      if (isSettled) return await work;
      if (elapsedMs >= limitMs) throw new Error(`still pending after ${limitMs} ms`);
      this.clock.advance(stepMs);
    }
  }

  /** Runs `work` with a clock that is no faster than the real one. */
  run<T>(work: Promise<T>): Promise<T> {
    return this.within(60_000, work, 1);
  }

  private async connect(options: Parameters<Connect>[0]): Promise<Socket> {
    const { signal } = options;
    if (this.fault === "unreachable") {
      const aborted = new Promise((resolve) => signal!.addEventListener("abort", resolve));
      await Promise.race([aborted, this.healed.promise]);
      signal!.throwIfAborted();
    }
    if (this.fault === "killed") throw new Error("connection refused");
    const real = await this.original.connect(options);
    const closed = Promise.withResolvers<void>();
    const socket: Socket = {
      localAddr: real.localAddr,
      remoteAddr: real.remoteAddr,
      setNoDelay: (isOn) => real.setNoDelay(isOn),
      setKeepAlive: (isOn) => real.setKeepAlive(isOn),
      write: (bytes) => real.write(bytes),
      read: async (target) => {
        const reading = real.read(target);
        await Promise.allSettled([reading]);
        if (this.fault !== null) await Promise.race([this.healed.promise, closed.promise]);
        return this.sockets.has(socket) ? await reading : null;
      },
      close: () => {
        if (this.sockets.delete(socket)) real.close();
        closed.resolve();
      },
    };
    this.sockets.add(socket);
    return socket;
  }

  [Symbol.dispose](): void {
    this.inject("killed");
    Object.assign(Deno, { connect: this.original.connect });
    Object.assign(portableClock, this.original.clock);
  }
}

/** Ports for several nodes whose owner leaves the choice to us. */
import type { Random } from "../../lib/random.ts";

/**
 * By default no system gives outgoing connections ports from here. One of those might be taken by somebody else
 * while its node is down for a moment.
 */
const FIRST = 20_000;
const LAST = 32_000;

/** So many ports that follow each other are kept together. */
const ROW = 10;

/** Whoever chooses ports of a row listens on its port from here on, so that no other process chooses them. */
const FIRST_GUARD = FIRST - (LAST - FIRST) / ROW;

const ATTEMPTS_MAX = 1_000;

function tryListen(port: number): Deno.Listener | null {
  try {
    return Deno.listen({ hostname: "127.0.0.1", port });
  } catch (error) {
    if (error instanceof Deno.errors.AddrInUse) return null;
    throw error;
  }
}

export function isFree(port: number): boolean {
  const listener = tryListen(port);
  listener?.close();
  return listener !== null;
}

/** Ports that nobody else chooses until they are given up, whether their nodes run or not. */
export class ReservedPorts implements Disposable {
  private constructor(readonly first: number, private readonly guards: readonly Disposable[]) {}

  /** Finds a port from which on all that are so many further are free, itself included. */
  static find(distances: readonly number[], random: Random): ReservedPorts {
    const starts = Math.floor((LAST - FIRST - Math.max(...distances)) / ROW);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const first = FIRST + ROW * Math.floor(random.fraction() * starts);
      const ports = distances.map((distance) => first + distance);
      const rows = new Set(ports.map((port) => Math.floor((port - FIRST) / ROW)));
      const guards = [...rows].map((row) => tryListen(FIRST_GUARD + row));
      const reserved = new ReservedPorts(first, guards.filter((guard) => guard !== null));
      if (!guards.includes(null) && ports.every(isFree)) return reserved;
      reserved[Symbol.dispose]();
    }
    throw new Error(`no free ports were found between ${FIRST} and ${LAST}`);
  }

  [Symbol.dispose](): void {
    for (const guard of this.guards) guard[Symbol.dispose]();
  }
}

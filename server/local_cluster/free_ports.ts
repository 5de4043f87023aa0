/** Chooses free ports for the nodes of a local cluster. */
import type { Random } from "../../lib/random.ts";

/**
 * This range is below the default ephemeral ports of all systems. An outgoing connection could take
 * an ephemeral port while its node restarts.
 */
const FIRST = 20_000;
const LAST = 32_000;

/** Ports are reserved in blocks of this size. */
const BLOCK_SIZE = 10;

/**
 * Each block has a guard port, starting here. A process reserves a block by listening on its guard
 * port.
 */
const FIRST_GUARD = FIRST - (LAST - FIRST) / BLOCK_SIZE;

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

/** Ports that no other cluster chooses until they are released, even while their nodes are down. */
export class ReservedPorts implements Disposable {
  private constructor(readonly first: number, private readonly guards: readonly Disposable[]) {}

  /** Finds a base port for which the ports at all the given offsets are free. */
  static find(offsets: readonly number[], random: Random): ReservedPorts {
    const starts = Math.floor((LAST - FIRST - Math.max(...offsets)) / BLOCK_SIZE);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const first = FIRST + BLOCK_SIZE * Math.floor(random.fraction() * starts);
      const ports = offsets.map((offset) => first + offset);
      const blocks = new Set(ports.map((port) => Math.floor((port - FIRST) / BLOCK_SIZE)));
      const guards = [...blocks].map((block) => tryListen(FIRST_GUARD + block));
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

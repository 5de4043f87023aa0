/** Pure code takes a `Random` as a parameter, so that tests and simulations can seed it. */

export interface Random {
  /** Returns `length` random bytes. */
  bytes(length: number): Uint8Array;
  /** Returns a number in [0, 1). */
  fraction(): number;
}

/** The system's random source. */
export const systemRandom: Random = {
  bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  fraction: () => Math.random(),
};

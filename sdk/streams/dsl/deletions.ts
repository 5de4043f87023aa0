/**
 * Lets `toTable` delete rows although a stream has no tombstones by default. The callbacks in between do not expect
 * null, so a tombstone goes straight from its source to the table. That requires an unchanged key.
 */
import type { Port } from "./graph.ts";

export interface TombstoneSource {
  /** The topic's records, including tombstones. */
  readonly port: Port;
  /** Whether a table applies the tombstones, which then do not count as dropped. It is final once the topology runs. */
  isApplied: boolean;
}

interface Origin {
  readonly source: TombstoneSource;
  readonly isFiltered: boolean;
}

export class Deletions {
  readonly #origins = new Map<Port, readonly Origin[]>();

  start(source: TombstoneSource, output: Port): void {
    this.#origins.set(output, [{ source, isFiltered: false }]);
  }

  pass(input: Port, output: Port): void {
    this.#origins.set(output, this.#of(input));
  }

  markFiltered(port: Port): void {
    this.#origins.set(port, this.#of(port).map(({ source }) => ({ source, isFiltered: true })));
  }

  /** A filter may have excluded a tombstone's key, so it must not delete a row from another source. */
  merge(inputs: readonly Port[], output: Port): void {
    const origins = [...new Set(inputs.flatMap((input) => this.#of(input)))];
    const hasOneSource = inputs.every((input) => this.#of(input).length > 0) &&
      origins.every(({ source }) => source === origins[0].source);
    this.#origins.set(output, origins.filter(({ isFiltered }) => hasOneSource || !isFiltered));
  }

  /** Returns the ports whose tombstones a table of `input` must apply. */
  apply(input: Port): Port[] {
    const sources = new Set(this.#of(input).map(({ source }) => source));
    for (const source of sources) source.isApplied = true;
    return Array.from(sources, ({ port }) => port);
  }

  #of(port: Port): readonly Origin[] {
    return this.#origins.get(port) ?? [];
  }
}

/** What the write buffer needs from the committed state of a task. */
import type {
  Change,
  KeyValueEntry,
  Positions,
  StateDefinition,
  StoredValue,
} from "../model/stores.ts";
import type { Order } from "./key_layout.ts";

export interface KeyRange {
  readonly order: Order;
  readonly from: Uint8Array;
  readonly includesFrom: boolean;
  /** Exclusive. Null is unbounded. */
  readonly to: Uint8Array | null;
}

/** The entries of one store. It has no cursors, so a write cannot invalidate one. Results are copies. */
export interface Entries {
  get(key: Uint8Array): StoredValue | undefined;
  has(key: Uint8Array): boolean;
  first(range: KeyRange): KeyValueEntry | undefined;
}

export interface Backend {
  readonly positions: Positions;
  /** The result stays valid until `close`. */
  entries(store: string): Entries;
  /** Applies the changes of each store and replaces all positions, atomically. */
  commit(changes: ReadonlyMap<string, Iterable<Change>>, positions: Positions): void;
  clear(): void;
  close(): Promise<void>;
}

export function rangeAfter(range: KeyRange, key: Uint8Array): KeyRange {
  return { order: range.order, from: key, includesFrom: false, to: range.to };
}

export function sumOf(positions: Positions): number {
  let sum = 0;
  for (const position of positions.values()) sum += position;
  return sum;
}

/** The stores in an order that does not depend on the order of their declaration. */
export function sortedStores({ stores }: StateDefinition): StateDefinition["stores"] {
  return [...stores].sort((a, b) => a.name < b.name ? -1 : 1);
}

/** State is reused only if this is unchanged. */
export function identityOf(definition: StateDefinition): string {
  const stores = sortedStores(definition).map(({ name, kind }) => [name, kind]);
  return JSON.stringify([definition.identity, stores]);
}

export function isReusable(
  state: { readonly identity: string; readonly committedAt: number },
  definition: StateDefinition,
  now: number,
): boolean {
  return state.identity === identityOf(definition) &&
    now - state.committedAt <= definition.ageMsMax;
}

/**
 * A map that allocates nothing until the first insert, for fields that are empty in most instances.
 */

const EMPTY = new Map<never, never>();

export class LazyMap<K, V> {
  private map: Map<K, V> | null = null;

  /** A read-only view of the entries. */
  get all(): ReadonlyMap<K, V> {
    return this.map ?? EMPTY as ReadonlyMap<K, V>;
  }

  get(key: K): V | undefined {
    return this.map?.get(key);
  }

  set(key: K, value: V): void {
    this.map ??= new Map();
    this.map.set(key, value);
  }

  delete(key: K): void {
    this.map?.delete(key);
  }

  clear(): void {
    this.map?.clear();
  }
}

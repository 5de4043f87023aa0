/** A map for what any of many things could have and few have: it takes no room while it is empty. */

const EMPTY = new Map<never, never>();

export class LazyMap<K, V> {
  private map: Map<K, V> | null = null;

  /** What it holds, for reading and walking through. */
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

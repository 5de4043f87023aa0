/**
 * An immutable map whose next version shares with it whatever did not change: a change takes about a
 * microsecond, however much the map holds. It iterates as `Map` does, in the order of insertion.
 *
 * Each key has a slot. Where it is stands in an index, a plain `Map` that all versions share and that
 * only grows; what is in the slots belongs to a version: a tree of short arrays, of which a change copies
 * those that lead to one slot. A key that was deleted and comes back gets a new slot, at the end.
 */

const BITS = 5;
const WIDTH = 1 << BITS;
const MASK = WIDTH - 1;

/** So many more slots than values there may be before the next version begins an index of its own. */
const SPARE_SLOTS = 1024;

const UNCHANGEABLE = "This map does not change; VersionedMap.edit begins another version";

interface Index<K> {
  /** The newest slot of a key. */
  readonly slots: Map<K, number>;
  /** The slot that the key of a slot had before, where it had one. */
  readonly earlier: Map<number, number>;
  /** By slot. */
  readonly keys: K[];
}

/** Inner arrays hold arrays, the lowest ones values; what is absent is undefined. */
type Node = unknown[];

interface Version<K> {
  readonly index: Index<K>;
  readonly root: Node;
  /** By how many bits a slot is shifted at the root. */
  readonly shift: number;
  /** One more than the last slot that may hold something. */
  readonly end: number;
  readonly size: number;
}

function emptyVersion<K>(): Version<K> {
  const index = { slots: new Map(), earlier: new Map(), keys: [] };
  return { index, root: [], shift: 0, end: 0, size: 0 };
}

/** The array that the value of a slot is in. */
function leafAt({ root, shift, end }: Version<unknown>, slot: number): Node | undefined {
  if (slot >= end) return undefined;
  let node: Node | undefined = root;
  for (let bits = shift; bits > 0 && node !== undefined; bits -= BITS) {
    node = node[(slot >>> bits) & MASK] as Node | undefined;
  }
  return node;
}

const valueAt = (version: Version<unknown>, slot: number): unknown =>
  leafAt(version, slot)?.[slot & MASK];

/** The slot in which a version has something for a key, or undefined. */
function slotOf<K>(version: Version<K>, key: K): number | undefined {
  const { slots, earlier } = version.index;
  let slot = slots.get(key);
  while (slot !== undefined && valueAt(version, slot) === undefined) slot = earlier.get(slot);
  return slot;
}

/**
 * A `Map`, so that whoever takes one takes this, but that only `edit` leads to a changed one. Values
 * are never undefined.
 */
export class VersionedMap<K, V> extends Map<K, V> {
  constructor(protected version: Version<K>) {
    super();
  }

  static empty<K, V>(): VersionedMap<K, V> {
    return new VersionedMap(emptyVersion<K>());
  }

  /** What the next version begins as; of a plain map a copy. */
  static edit<K, V>(map: ReadonlyMap<K, V>): MapEdit<K, V> {
    if (map instanceof VersionedMap) {
      const { size, end } = map.version;
      if (size > 0 && end <= 2 * size + SPARE_SLOTS) return new MapEdit(map.version);
    }
    const edit = new MapEdit<K, V>(emptyVersion());
    for (const [key, value] of map) edit.set(key, value);
    return edit;
  }

  override get size(): number {
    return this.version.size;
  }

  override get(key: K): V | undefined {
    const slot = slotOf(this.version, key);
    return slot === undefined ? undefined : valueAt(this.version, slot) as V;
  }

  override has(key: K): boolean {
    return slotOf(this.version, key) !== undefined;
  }

  private *walk<T>(pick: (key: K, value: V) => T): Generator<T, undefined> {
    const { version } = this;
    const { keys } = version.index;
    for (let first = 0; first < version.end; first += WIDTH) {
      const values = leafAt(version, first) as (V | undefined)[] | undefined;
      if (values === undefined) continue;
      for (let i = 0; i < values.length; i++) {
        const value = values[i];
        if (value !== undefined) yield pick(keys[first + i], value);
      }
    }
  }

  override entries(): Generator<[K, V], undefined> {
    return this.walk((key, value) => [key, value]);
  }

  override keys(): Generator<K, undefined> {
    return this.walk((key) => key);
  }

  override values(): Generator<V, undefined> {
    return this.walk((_, value) => value);
  }

  override [Symbol.iterator](): Generator<[K, V], undefined> {
    return this.entries();
  }

  override forEach(visit: (value: V, key: K, map: Map<K, V>) => void): void {
    for (const [key, value] of this.entries()) visit(value, key, this);
  }

  override set(_key: K, _value: V): this {
    throw new TypeError(UNCHANGEABLE);
  }

  override delete(_key: K): boolean {
    throw new TypeError(UNCHANGEABLE);
  }

  override clear(): void {
    throw new TypeError(UNCHANGEABLE);
  }
}

/** The next version while it is made. */
export class MapEdit<K, V> extends VersionedMap<K, V> {
  /** Arrays that no other version has. */
  private readonly own = new Set<Node>();

  private writable(node: Node | undefined): Node {
    if (node !== undefined && this.own.has(node)) return node;
    const copy = node?.slice() ?? [];
    this.own.add(copy);
    return copy;
  }

  private put(slot: number, value: V | undefined, size: number): void {
    let { root, shift } = this.version;
    const { index, end } = this.version;
    for (; slot >>> shift >= WIDTH; shift += BITS) root = this.writable([root]);
    let node = root = this.writable(root);
    for (let bits = shift; bits > 0; bits -= BITS) {
      const at = (slot >>> bits) & MASK;
      node = node[at] = this.writable(node[at] as Node | undefined);
    }
    node[slot & MASK] = value;
    this.version = { index, root, shift, end: Math.max(end, slot + 1), size };
  }

  override set(key: K, value: V): this {
    const { index, size } = this.version;
    const slot = slotOf(this.version, key);
    if (slot !== undefined) {
      this.put(slot, value, size);
      return this;
    }
    const added = index.keys.length;
    const before = index.slots.get(key);
    if (before !== undefined) index.earlier.set(added, before);
    index.slots.set(key, added);
    index.keys.push(key);
    this.put(added, value, size + 1);
    return this;
  }

  override delete(key: K): boolean {
    const slot = slotOf(this.version, key);
    if (slot === undefined) return false;
    this.put(slot, undefined, this.version.size - 1);
    return true;
  }

  /** The version as it is made by now. */
  finish(): VersionedMap<K, V> {
    this.own.clear();
    return new VersionedMap(this.version);
  }
}

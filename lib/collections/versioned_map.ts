/**
 * A persistent (immutable) map whose versions share unchanged data. A change takes about a
 * microsecond, regardless of the size. Like `Map`, it iterates in insertion order.
 *
 * An append-only index, shared by all versions, maps each key to a slot. Each version stores its
 * slots' values in a tree of short arrays, and a change copies only the path to one slot. A key
 * that is deleted and inserted again gets a new slot at the end.
 */

const BITS = 5;
const WIDTH = 1 << BITS;
const MASK = WIDTH - 1;

/**
 * The next version rebuilds the index once there are this many slots beyond twice the number of
 * values.
 */
const SPARE_SLOTS = 1024;

const IMMUTABLE_MESSAGE = "This map is immutable; use VersionedMap.edit to create a new version";

interface Index<K> {
  /** The newest slot of a key. */
  readonly slots: Map<K, number>;
  /** Maps a slot to the previous slot of the same key, if any. */
  readonly earlier: Map<number, number>;
  /** Indexed by slot. */
  readonly keys: K[];
}

/** Inner nodes hold nodes and leaves hold values. Absent entries are undefined. */
type Node = unknown[];

interface Version<K> {
  readonly index: Index<K>;
  readonly root: Node;
  /** The number of bits by which a slot is shifted to index the root. */
  readonly shift: number;
  /** The exclusive upper bound of the occupied slots. */
  readonly end: number;
  readonly size: number;
}

function emptyVersion<K>(): Version<K> {
  const index = { slots: new Map(), earlier: new Map(), keys: [] };
  return { index, root: [], shift: 0, end: 0, size: 0 };
}

/** Returns the leaf that holds a slot's value. */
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

/** Returns the slot that holds a key's value in this version, or undefined. */
function slotOf<K>(version: Version<K>, key: K): number | undefined {
  const { slots, earlier } = version.index;
  let slot = slots.get(key);
  while (slot !== undefined && valueAt(version, slot) === undefined) slot = earlier.get(slot);
  return slot;
}

/**
 * Extends `Map` so that it can be passed as one, but its mutators throw: use `edit`. Values are
 * never undefined.
 */
export class VersionedMap<K, V> extends Map<K, V> {
  constructor(protected version: Version<K>) {
    super();
  }

  static empty<K, V>(): VersionedMap<K, V> {
    return new VersionedMap(emptyVersion<K>());
  }

  /** Starts the next version. A plain map is copied. */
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
    throw new TypeError(IMMUTABLE_MESSAGE);
  }

  override delete(_key: K): boolean {
    throw new TypeError(IMMUTABLE_MESSAGE);
  }

  override clear(): void {
    throw new TypeError(IMMUTABLE_MESSAGE);
  }
}

/** A mutable draft of the next version. */
export class MapEdit<K, V> extends VersionedMap<K, V> {
  /** Nodes that no other version shares, which can be modified in place. */
  private readonly unshared = new Set<Node>();

  private writable(node: Node | undefined): Node {
    if (node !== undefined && this.unshared.has(node)) return node;
    const copy = node?.slice() ?? [];
    this.unshared.add(copy);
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

  /** Returns an immutable snapshot of the draft. */
  finish(): VersionedMap<K, V> {
    this.unshared.clear();
    return new VersionedMap(this.version);
  }
}

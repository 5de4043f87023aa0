/**
 * Maps three integers (group, topic, partition) to a row, using a linear-probing hash table in
 * typed arrays. A million rows take 20 MB and add nothing for the garbage collector to trace.
 */

/** Keys per row: group, topic, partition. */
const WIDTH = 3;
const GROUP = 0;
const TOPIC = 1;
const PARTITION = 2;

/** The group number that marks an unused row. */
const UNUSED = -1;

export class RowIndex {
  private keys = new Int32Array(0);
  /**
   * Each slot holds a row plus one, or 0 if empty. There are at least twice as many slots as rows.
   */
  private slots = new Int32Array(0);

  groupOf(row: number): number {
    return this.keys[row * WIDTH + GROUP];
  }

  topicOf(row: number): number {
    return this.keys[row * WIDTH + TOPIC];
  }

  partitionOf(row: number): number {
    return this.keys[row * WIDTH + PARTITION];
  }

  isUsed(row: number): boolean {
    return this.groupOf(row) !== UNUSED;
  }

  /** Returns the row with this key, or -1. */
  find(group: number, topic: number, partition: number): number {
    const { slots } = this;
    const mask = slots.length - 1;
    if (mask < 0) return -1;
    for (let slot = hash(group, topic, partition) & mask; slots[slot] !== 0;) {
      const row = slots[slot] - 1;
      if (
        this.partitionOf(row) === partition && this.topicOf(row) === topic &&
        this.groupOf(row) === group
      ) {
        return row;
      }
      slot = (slot + 1) & mask;
    }
    return -1;
  }

  /** Assigns a unique key to an unused row. The row must be within the capacity (see `grow`). */
  add(row: number, group: number, topic: number, partition: number): void {
    const at = row * WIDTH;
    this.keys[at + GROUP] = group;
    this.keys[at + TOPIC] = topic;
    this.keys[at + PARTITION] = partition;
    this.insertSlot(row);
  }

  private insertSlot(row: number): void {
    const { slots } = this;
    const mask = slots.length - 1;
    let slot = this.homeSlot(row);
    while (slots[slot] !== 0) slot = (slot + 1) & mask;
    slots[slot] = row + 1;
  }

  /** Returns the slot where probing for a row starts. */
  private homeSlot(row: number): number {
    const key = hash(this.groupOf(row), this.topicOf(row), this.partitionOf(row));
    return key & (this.slots.length - 1);
  }

  /** Removes a row from the index. */
  remove(row: number): void {
    const { slots } = this;
    const mask = slots.length - 1;
    let hole = this.homeSlot(row);
    while (slots[hole] !== row + 1) hole = (hole + 1) & mask;
    // Backward-shift deletion: move up entries whose probe sequence would otherwise stop at the
    // hole.
    for (let slot = (hole + 1) & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const fromHome = (slot - this.homeSlot(slots[slot] - 1)) & mask;
      if (fromHome < ((slot - hole) & mask)) continue;
      slots[hole] = slots[slot];
      hole = slot;
    }
    slots[hole] = 0;
    this.keys[row * WIDTH + GROUP] = UNUSED;
  }

  /** Grows the index to `capacity` rows, which must be a power of two. */
  grow(capacity: number): void {
    const rows = this.keys.length / WIDTH;
    const keys = new Int32Array(capacity * WIDTH);
    keys.set(this.keys);
    keys.fill(UNUSED, this.keys.length);
    this.keys = keys;
    this.slots = new Int32Array(capacity * 2);
    for (let row = 0; row < rows; row++) {
      if (this.isUsed(row)) this.insertSlot(row);
    }
  }
}

/** Mixes small, dense keys. The multipliers are arbitrary odd numbers. */
function hash(group: number, topic: number, partition: number): number {
  let mixed = Math.imul(group, 0x9e3779b1) ^ Math.imul(topic, 0x85ebca6b) ^
    Math.imul(partition, 0xc2b2ae35);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x2c1b3c6d);
  return mixed ^ (mixed >>> 13);
}

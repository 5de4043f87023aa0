/** Objects that other programs have put in a cluster's bucket, with names like those of tiered storage. */
import type { StoredObject } from "../../../lib/object_store/object_store.ts";
import type { MemoryStore } from "../../../lib/object_store/testing/memory_store.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";

const DATA = "00000000000000000000-0-0123456789abcdef.data";

/** Its last part has the length of a topic ID. */
const ARCHIVE = "topics/shop.public.customer_order_history/";

const KEYS = [
  `${ARCHIVE}partition=0/shop.public.customer_order_history+0+0000000000.bin`,
  `${ARCHIVE}0/${DATA}`,
  `${ARCHIVE}1/manifest.json`,
  "topics/README",
  "cluster/0000000000-00000000000000000001.checkpoint.bak",
  "cluster/notes.checkpoint",
  "store.json.bak",
  "staging/store.json",
];

export class ForeignObjects {
  private readonly objects = new Map<string, StoredObject>();

  constructor(private readonly store: MemoryStore) {
    this.add(KEYS);
  }

  /** Adds objects in and next to the directory of a partition. */
  addNear(prefix: string): void {
    const topic = prefix.replace(/\d+\/$/, "");
    this.add([`${DATA}.bak`, `old/${DATA}`, "manifest.json~"].map((name) => prefix + name));
    this.add(["notes.txt", `00/${DATA}`, "partition=0/manifest.json"].map((name) => topic + name));
    this.add([`${prefix.replace("topics/", "topics/backup-of-")}${DATA}`]);
  }

  private add(keys: readonly string[]): void {
    for (const key of keys) {
      const object = { bytes: new TextEncoder().encode(key), version: "foreign" };
      for (const objects of [this.objects, this.store.objects]) objects.set(key, object);
    }
  }

  has(key: string): boolean {
    return this.objects.has(key);
  }

  assertUnchanged(): void {
    const changed = [...this.objects].filter(([key, each]) => this.store.objects.get(key) !== each);
    assertEquals(changed.map(([key]) => key), [], "foreign objects have changed");
  }
}

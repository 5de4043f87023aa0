import { assert, assertEquals, assertStrictEquals, assertThrows } from "../testing/assert.ts";
import { seeds } from "../testing/runs.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { VersionedMap } from "./versioned_map.ts";

const from = (values: Record<string, number>) =>
  VersionedMap.edit(new Map(Object.entries(values))).finish();

Deno.test("VersionedMap: every version matches a copied Map after random changes", () => {
  for (const seed of seeds(20)) {
    const random = new SeededRandom(seed);
    const below = (n: number) => Math.floor(random.fraction() * n);
    const versions = [{ map: VersionedMap.empty<string, number>(), model: new Map() }];
    for (let i = 0; i < 60; i++) {
      // Usually edit the newest version, and sometimes an older one.
      const base = versions[below(8) === 0 ? below(versions.length) : versions.length - 1];
      const edit = VersionedMap.edit(base.map);
      const model = new Map(base.model);
      for (let changes = below(4) === 0 ? 400 : 5; changes > 0; changes--) {
        const key = `key-${below(600)}`;
        if (below(3) === 0) assertEquals(edit.delete(key), model.delete(key));
        else {
          edit.set(key, i);
          model.set(key, i);
        }
        assertEquals(edit.get(key), model.get(key));
      }
      versions.push({ map: edit.finish(), model });
    }
    for (const { map, model } of versions) {
      // A deep comparison of this many arrays takes seconds.
      assertEquals(JSON.stringify([...map]), JSON.stringify([...model]), `seed ${seed}`);
      assertEquals([map.size, map.has("key-1")], [model.size, model.has("key-1")]);
      assertEquals(JSON.stringify([...map.keys()]), JSON.stringify([...model.keys()]));
      assertEquals(JSON.stringify([...map.values()]), JSON.stringify([...model.values()]));
      for (let i = 0; i < 600; i++) assertEquals(map.get(`key-${i}`), model.get(`key-${i}`));
    }
  }
});

Deno.test("VersionedMap: a finished version is immutable", () => {
  const map = from({ a: 1 });
  assertThrows(() => map.set("b", 2), TypeError, "is immutable");
  assertThrows(() => map.delete("a"), TypeError);
  assertThrows(() => map.clear(), TypeError);
  const edit = VersionedMap.edit(map);
  const first = edit.set("b", 2).finish();
  const second = edit.set("b", 3).finish();
  assertEquals([map, first, second].map((each) => each.get("b")), [undefined, 2, 3]);
});

Deno.test("VersionedMap: maps with the same entries are equal, regardless of history", () => {
  const edit = VersionedMap.edit(from({ c: 0, a: 1 }));
  edit.delete("c");
  assertEquals(edit.set("b", 2).finish(), from({ a: 1, b: 2 }));
  assert(!Object.is(from({}), from({})));
});

Deno.test("VersionedMap: deleted keys are eventually dropped from the index", () => {
  let map = VersionedMap.empty<number, string>();
  const indexes = new Set<unknown>();
  for (let i = 0; i < 5000; i++) {
    const edit = VersionedMap.edit(map).set(i, "value");
    edit.delete(i - 10);
    map = edit.finish();
    indexes.add(map["version"].index);
    assert(map["version"].index.keys.length < 1100);
  }
  assert(indexes.size > 2);
  assertEquals([...map.keys()], Array.from({ length: 10 }, (_, i) => 4990 + i));
  assertStrictEquals(map.get(4989), undefined);
});

/** Returns all nodes of a version's tree. */
function arraysOf(map: VersionedMap<number, string>): Set<unknown> {
  const found = new Set<unknown>();
  const add = (node: unknown) => {
    if (!Array.isArray(node)) return;
    found.add(node);
    node.forEach(add);
  };
  add(map["version"].root);
  return found;
}

Deno.test("VersionedMap: a change copies only the path to its slot", () => {
  const before = VersionedMap.edit(
    new Map(Array.from({ length: 50_000 }, (_, i) => [i, "value"])),
  ).finish();
  const changes = [
    (map: Map<number, string>) => map.set(777, "another"),
    (map: Map<number, string>) => map.set(50_000, "new"),
    (map: Map<number, string>) => map.delete(777),
  ];
  for (const change of changes) {
    const edit = VersionedMap.edit(before);
    change(edit);
    const copied = arraysOf(edit.finish()).difference(arraysOf(before));
    assert(copied.size <= 4, `${copied.size} arrays of ${arraysOf(before).size}`);
  }
});

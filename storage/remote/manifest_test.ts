import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { MemoryStore } from "../../lib/object_store/testing/memory_store.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { entry } from "../testing/manifest_entries.ts";
import { decodeDocument, encodeDocument } from "./document.ts";
import {
  emptied,
  EMPTY_MANIFEST,
  type Entry,
  type Manifest,
  pageAcross,
  summarize,
  totalsOf,
  withEntries,
  withPage,
  withStart,
} from "./manifest.ts";
import { PartitionObjects } from "./partition_objects.ts";

const namesOf = (objects: readonly { name: string }[]) => objects.map(({ name }) => name);

const THREE_ENTRIES = withEntries(EMPTY_MANIFEST, [entry(0, 5), entry(5, 7), entry(7, 9)], 0);

Deno.test("manifest: a merged entry retires the entries that it overlaps", () => {
  const merged = withEntries(THREE_ENTRIES, [entry(5, 12)], 0);
  assertEquals(namesOf(merged.entries), ["0-5.data", "5-12.data"]);
  assertEquals(namesOf(merged.retired), ["5-7.data", "7-9.data"]);
  assertEquals([merged.startOffset, merged.endOffset], [0, 12]);
});

Deno.test("manifest: an entry after a gap retires all earlier entries and moves the start", () => {
  const after = withEntries(THREE_ENTRIES, [entry(20, 30)], 0);
  assertEquals(namesOf(after.entries), ["20-30.data"]);
  assertEquals(namesOf(after.retired), namesOf(THREE_ENTRIES.entries));
  assertEquals([after.startOffset, after.endOffset], [20, 30]);
});

Deno.test("manifest: disabling retires every object and keeps no offset", () => {
  const empty = emptied(withStart(THREE_ENTRIES, 6, [], 0), 0);
  assertEquals(namesOf(empty.retired), namesOf(THREE_ENTRIES.entries));
  assertEquals([empty.startOffset, empty.endOffset, empty.entries], [0, 0, []]);
});

Deno.test("manifest: after random uploads, pages and expirations, exactly the live entries are listed", () => {
  const random = new SeededRandom(31);
  const below = (limit: number) => Math.floor(random.fraction() * limit);
  const pages = new Map<string, Entry[]>();
  const read = ({ name, baseOffset }: { name: string; baseOffset: number }) =>
    pages.get(name)!.filter((each) => each.baseOffset >= baseOffset);
  const all: Entry[] = [];
  let manifest: Manifest = EMPTY_MANIFEST;
  for (let step = 0; step < 500; step++) {
    const { startOffset, endOffset, entries } = manifest;
    if (entries.length >= 6) {
      pages.set(`${step}.page`, entries.slice(0, 4));
      manifest = withPage(manifest, summarize(`${step}.page`, entries.slice(0, 4)));
    } else if (below(4) > 0) {
      all.push(entry(endOffset, endOffset + 1 + below(5)));
      manifest = withEntries(manifest, all.slice(-1), step);
    } else {
      const start = Math.min(startOffset + below(16), endOffset);
      const across = pageAcross(manifest, start);
      manifest = withStart(manifest, start, across === undefined ? [] : read(across), step);
    }
    const live = all.filter(({ nextOffset }) => nextOffset > manifest.startOffset);
    assertEquals([...manifest.pages.flatMap(read), ...manifest.entries], live);
    assertEquals(totalsOf(manifest).logBytes, live.reduce((sum, each) => sum + each.logBytes, 0));
  }
  const retired = manifest.retired.flatMap((each) => namesOf(pages.get(each.name) ?? [each]));
  const expired = all.filter(({ nextOffset }) => nextOffset <= manifest.startOffset);
  assertEquals(new Set(retired), new Set(namesOf(expired)));
  assert(manifest.retired.some(({ name }) => pages.has(name)));
});

Deno.test("manifest: a changed digit or a later format is rejected", () => {
  const text = new TextDecoder().decode(encodeDocument(THREE_ENTRIES));
  const decode = (changed: string) => decodeDocument("key", new TextEncoder().encode(changed));
  assertEquals(decode(text), THREE_ENTRIES);
  const changed = text.replace('"endOffset":9', '"endOffset":8');
  assertThrows(() => decode(changed), StoreError, "checksum does not match");
  assertThrows(() => decode(text.replace('"format":1', '"format":2')), StoreError, "upgrade");
  assertThrows(() => decode(""), StoreError, "header is invalid");
});

Deno.test("manifest: truncation at any offset keeps the complete entries before it and retires none", async () => {
  const store = new MemoryStore(systemClock, new SeededRandom(1));
  const objects = new PartitionObjects(store.connect(), "p/");
  const all = Array.from({ length: 8 }, (_, index) => entry(2 * index, 2 * index + 2));
  let manifest = withEntries(EMPTY_MANIFEST, all, 0);
  for (const name of ["a.page", "b.page"]) {
    const entries = manifest.entries.slice(0, 3);
    await objects.writePage(name, entries);
    manifest = withPage(manifest, summarize(name, entries));
  }
  for (let offset = 0; offset <= 17; offset++) {
    const truncated = await objects.truncated(manifest, offset);
    const kept = all.filter(({ nextOffset }) => nextOffset <= offset);
    assertEquals(await Array.fromAsync(objects.entries(truncated)), kept);
    assertEquals([truncated.endOffset, truncated.retired], [2 * kept.length, []]);
  }
});

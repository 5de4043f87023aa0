/** Look-ups in the indexes of a segment, beside a binary search in plain numbers. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { OffsetIndex } from "../../storage/segment/offset_index.ts";
import { TimeIndex } from "../../storage/segment/time_index.ts";
import type { Measure } from "./measure.ts";
import { rawSearch } from "./raw.ts";

/** As many entries as a full segment of 1 GiB has with batches of 16 KiB. */
const ENTRIES = 65_536;
const RECORDS_PER_ENTRY = 16;
const BYTES_PER_ENTRY = 16_384;
const INDEX_BYTES_MAX = 10 << 20;

const LOOKUPS = 1_000_000;
/** Leads from one offset to another one far away. */
const STEP = 786_433;
const MILLION = 1e6;

function lookupMeasure(name: string, lookup: (value: number) => unknown): Measure {
  const entries = Int32Array.from({ length: ENTRIES }, (_, i) => i * RECORDS_PER_ENTRY);
  const end = entries[ENTRIES - 1];
  let last: unknown;
  return {
    figure: {
      name: `${name} look-up, ${ENTRIES} entries, beside a binary search`,
      unit: "million/s",
    },
    run() {
      let value = 0;
      const begin = performance.now();
      for (let i = 0; i < LOOKUPS; i++) {
        value = (value + STEP) % end;
        last = lookup(value);
      }
      const seconds = (performance.now() - begin) / 1000;
      if (last === undefined) throw new Error(`the ${name} finds nothing`);
      return {
        takhin: LOOKUPS / seconds / MILLION,
        raw: LOOKUPS / rawSearch(entries, STEP, LOOKUPS) / MILLION,
      };
    },
  };
}

export function indexMeasures(folder: string): Measure[] {
  const offsets = new OffsetIndex(systemFiles, joinPath(folder, "i.index"), 0, INDEX_BYTES_MAX);
  const times = new TimeIndex(systemFiles, joinPath(folder, "i.timeindex"), 0, INDEX_BYTES_MAX);
  offsets.reset();
  times.reset();
  for (let i = 1; i < ENTRIES; i++) {
    offsets.append(i * RECORDS_PER_ENTRY, i * BYTES_PER_ENTRY);
    times.maybeAppend(i * RECORDS_PER_ENTRY, i * RECORDS_PER_ENTRY);
  }
  return [
    lookupMeasure("offset index", (offset) => offsets.lookup(offset)),
    lookupMeasure("time index", (timestamp) => times.lookup(timestamp)),
  ];
}

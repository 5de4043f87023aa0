/** Measures segment index lookups, with a binary search in a typed array as the baseline. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { OffsetIndex } from "../../storage/segment/offset_index.ts";
import { TimeIndex } from "../../storage/segment/time_index.ts";
import type { Measurement } from "./measure.ts";
import { rawSearch } from "./raw.ts";

/** The number of entries for a full 1 GiB segment of 16 KiB batches. */
const ENTRIES = 65_536;
const RECORDS_PER_ENTRY = 16;
const BYTES_PER_ENTRY = 16_384;
const INDEX_BYTES_MAX = 10 << 20;

const LOOKUPS = 1_000_000;
/** A large stride, so that consecutive lookups are far apart. */
const STEP = 786_433;
const MILLION = 1e6;

function lookupMeasurement(name: string, lookup: (value: number) => unknown): Measurement {
  const entries = Int32Array.from({ length: ENTRIES }, (_, i) => i * RECORDS_PER_ENTRY);
  const end = entries[ENTRIES - 1];
  let last: unknown;
  return {
    figure: {
      name: `${name} lookup, ${ENTRIES} entries, vs. a binary search`,
      unit: "million/s",
    },
    run() {
      let value = 0;
      const startMs = performance.now();
      for (let i = 0; i < LOOKUPS; i++) {
        value = (value + STEP) % end;
        last = lookup(value);
      }
      const seconds = (performance.now() - startMs) / 1000;
      if (last === undefined) throw new Error(`${name} lookup returned no result`);
      return {
        takhin: LOOKUPS / seconds / MILLION,
        raw: LOOKUPS / rawSearch(entries, STEP, LOOKUPS) / MILLION,
      };
    },
  };
}

export function indexMeasurements(directory: string): Measurement[] {
  const offsets = new OffsetIndex(systemFiles, joinPath(directory, "i.index"), 0, INDEX_BYTES_MAX);
  const times = new TimeIndex(systemFiles, joinPath(directory, "i.timeindex"), 0, INDEX_BYTES_MAX);
  offsets.reset();
  times.reset();
  for (let i = 1; i < ENTRIES; i++) {
    offsets.append(i * RECORDS_PER_ENTRY, i * BYTES_PER_ENTRY);
    times.maybeAppend(i * RECORDS_PER_ENTRY, i * RECORDS_PER_ENTRY);
  }
  return [
    lookupMeasurement("offset index", (offset) => offsets.lookup(offset)),
    lookupMeasurement("time index", (timestamp) => times.lookup(timestamp)),
  ];
}

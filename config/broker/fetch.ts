/** Broker configs for fetches and for requests that wait for data or acknowledgments. */
import { type ConfigKeys, int, safeToIgnore, UNUSED } from "../define.ts";

export const FETCH_CONFIGS = {
  "fetch.max.bytes": int(57_671_680, {
    doc: "Maximum size of a fetch response, in bytes, even if the client requests more.",
    min: 1024,
  }),
  "max.incremental.fetch.session.cache.slots": int(1000, {
    doc: "Maximum number of incremental fetch sessions that the broker caches. If the cache is " +
      "full, old sessions are evicted.",
    min: 0,
  }),
  "fetch.purgatory.purge.interval.requests": int(1000, {
    doc: "Purge interval of the fetch purgatory, in number of requests.",
    ...safeToIgnore(UNUSED.purgatory),
  }),
  "producer.purgatory.purge.interval.requests": int(1000, {
    doc: "Purge interval of the produce purgatory, in number of requests.",
    ...safeToIgnore(UNUSED.purgatory),
  }),
  "delete.records.purgatory.purge.interval.requests": int(1, {
    doc: "Purge interval of the DeleteRecords purgatory, in number of requests.",
    ...safeToIgnore(UNUSED.purgatory),
  }),
  "share.fetch.purgatory.purge.interval.requests": int(1000, {
    doc: "Purge interval of the share fetch purgatory, in number of requests.",
    ...safeToIgnore(UNUSED.purgatory),
  }),
} as const satisfies ConfigKeys;

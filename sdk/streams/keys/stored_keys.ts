/** Checks that this run can find the keys that earlier runs stored. A codec's format does not reveal its field order. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { partitionForKey } from "../../../client/producer/partitioner.ts";
import { bytesEqual } from "../../../lib/bytes.ts";
import type { Codec } from "../api.d.ts";
import type { Layout } from "../cluster/layout.ts";
import { TopologyError } from "../model/errors.ts";
import type { Codecs, CodecUse, StorePlan, TopologyPlan } from "../model/plan.ts";
import type { KeyValueReader } from "../model/stores.ts";
import { SAMPLE_KEYS_MAX, sampleKeys } from "./changelog_sample.ts";
import { type KeyMismatches, REPARTITION_REMEDY } from "./mismatches.ts";
import { isJson } from "./property_order.ts";

export interface StoredKeyOptions {
  readonly cluster: ClusterClient;
  readonly plan: TopologyPlan;
  readonly layout: Layout;
  readonly codecs: (use: CodecUse) => Codecs;
  readonly mismatches: KeyMismatches;
  readonly acceptChanges: readonly string[];
}

function roundTrip(codec: Codec<unknown>, key: Uint8Array): "same" | "changed" | "rejected" {
  try {
    return bytesEqual(codec.encode(codec.decode(key)), key) ? "same" : "changed";
  } catch {
    // The error would quote the key.
    return "rejected";
  }
}

/** Whether the codec would not find one of the first keys of a store. */
export function hasOutdatedKeys(store: KeyValueReader, codec: Codec<unknown>): boolean {
  let count = 0;
  for (const { key } of store.range(null, null)) {
    if (roundTrip(codec, key) === "changed") return true;
    if (++count === SAMPLE_KEYS_MAX) break;
  }
  return false;
}

/** Throws `TopologyError` if the encoding of JSON keys has changed. Other codecs may be lossy, so they cause a warning. */
export async function checkStoredKeys(store: StorePlan, options: StoredKeyOptions): Promise<void> {
  const { cluster, plan, layout, codecs, mismatches, acceptChanges } = options;
  const { name, topic } = store;
  const { storeSources } = plan.subtopologies.find(({ stores }) => stores.includes(store))!;
  const { partitions } = layout.topics.get(storeSources.get(name)!)!;
  const changed =
    `has keys that its key codec now rejects or encodes differently, for example with another ` +
    "field order, so their entries are not found. Restore the previous key schema, or call reset().";
  const reportChanged = mismatches.reporter("stored", topic, () => `store "${name}" ${changed}`);
  const reportMisplaced = mismatches.reporter(
    "stored",
    topic,
    () =>
      `store "${name}" has keys outside their murmur2 partition, so joins and queries across ` +
      "instances may miss them, and their aggregates may be split. If the input has another " +
      `partitioner or key encoding, ${REPARTITION_REMEDY}. Then call reset() to rebuild the state.`,
  );
  for (const { partition, key } of await sampleKeys(cluster, store, partitions)) {
    const result = roundTrip(codecs(store).key, key);
    if (result === "changed" && isJson(store.key) && !acceptChanges.includes(name)) {
      throw new TopologyError(
        `Store "${name}" ${changed} To continue without those entries, always start with ` +
          `acceptChanges: ["${name}"].`,
      );
    }
    if (result !== "same") reportChanged();
    else if (!store.hasOwnKeys && partitionForKey(key, partitions) !== partition) reportMisplaced();
  }
}

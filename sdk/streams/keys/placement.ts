/**
 * Checks that each input key is in the partition where repartitions and queries expect it. They hash the key as a
 * store's codec encodes it, which can differ from the producer's bytes.
 */
import { partitionName } from "../../../client/admin/group_offsets.ts";
import { partitionForKey } from "../../../client/producer/partitioner.ts";
import { schemaIdHeader } from "../../../client/schema_registry/wire_format.ts";
import { bytesEqual } from "../../../lib/bytes.ts";
import type { Codec } from "../api.d.ts";
import { codec } from "../../codecs/codecs.ts";
import type { Codecs, CodecUse, SourcePlan } from "../model/plan.ts";
import { pooledEncoder } from "../../codecs/pooled_encoders.ts";
import type { InputRecord, KeyCheck } from "../model/task.ts";
import { isAsync, nodesOf } from "../processing/graph.ts";
import { type KeyMismatches, REPARTITION_REMEDY } from "./mismatches.ts";

/** These codecs have one encoding for each value, so their keys need not be encoded again. */
const CANONICAL = new Set<unknown>([codec.string, codec.bytes, codec.int32, codec.int64]);

export interface PlacementOptions {
  readonly partition: number;
  readonly partitions: number;
  readonly codecs: (use: CodecUse) => Codecs;
  readonly mismatches: KeyMismatches;
}

/** Null represents the input's own bytes. */
type Encoder = Codec<unknown>["encode"] | null;

/** Returns the distinct key encodings of the stores that the source's records reach. */
function encodersOf(source: SourcePlan, codecs: PlacementOptions["codecs"]): Encoder[] {
  const isInternal = source.kind === "repartition";
  const encoders = new Set<Encoder>();
  const seen = new Set<Codec<unknown>>();
  for (const store of nodesOf([source]).flatMap((node) => isAsync(node) ? [] : node.stores)) {
    const { key } = store;
    if (seen.has(key)) continue;
    seen.add(key);
    const hasSameBytes = key === source.key &&
      (CANONICAL.has(key) || (isInternal && key.bind === undefined));
    // Only a processor's store can have another format, and its keys are then not those of the records.
    if (!hasSameBytes && key.format === source.key.format) {
      const bound = codecs(store).key;
      encoders.add(pooledEncoder(bound.encode) ?? ((value) => bound.encode(value)));
    } else if (!isInternal) encoders.add(null);
  }
  return [...encoders];
}

function encodedOr(original: Uint8Array, encode: Encoder, key: unknown): Uint8Array {
  try {
    return encode?.(key) ?? original;
  } catch {
    // The key may never reach the store. If it does, the operator reports this error.
    return original;
  }
}

function encodingAdvice({ kind }: SourcePlan, { headers }: InputRecord): string {
  if (kind === "repartition") {
    return "The two sides encode it differently: pass the other side's key codec to keyBy()";
  }
  const cause = schemaIdHeader(headers, true)
    ? "It has its schema ID in a header, but the key codec writes a prefix"
    : "Its bytes differ from the key codec's, for example in whitespace, field order or schema ID";
  return `${cause}. To repartition, ${REPARTITION_REMEDY}`;
}

/** Returns undefined if the source's keys cannot be misplaced, or reach no store. */
export function placementCheck(
  source: SourcePlan,
  options: PlacementOptions,
): KeyCheck | undefined {
  const { partition, partitions, codecs, mismatches } = options;
  const encoders = partitions === 1 ? [] : encodersOf(source, codecs);
  if (encoders.length === 0) return undefined;
  let misplaced: InputRecord | null = null;
  let expected = partition;
  const describe = (advice: string) =>
    `the key at offset ${misplaced!.offset} of ${partitionName(source.topic, partition)} ` +
    `belongs in partition ${expected}, so joins and queries across instances may miss it, and its ` +
    `aggregates may be split. ${advice}. Then call reset() to rebuild the state.`;
  const reportPartitioner = mismatches.reporter("partitioner", source.topic, () =>
    describe(
      "Produce all records with the murmur2 partitioner (partitioner=murmur2_random in " +
        `librdkafka), or ${REPARTITION_REMEDY}`,
    ));
  const reportEncoding = mismatches.reporter(
    "encoding",
    source.topic,
    () => describe(encodingAdvice(source, misplaced!)),
  );
  return (record, key) => {
    if (key === null) return;
    const original = record.key!;
    for (let i = 0; i < encoders.length; i++) {
      const bytes = encodedOr(original, encoders[i], key);
      expected = partitionForKey(bytes, partitions);
      if (expected === partition) continue;
      misplaced = record;
      if (bytes === original || bytesEqual(bytes, original)) reportPartitioner();
      else reportEncoding();
      // A record retains its whole fetch response.
      misplaced = null;
      return;
    }
  };
}

/** Rejects controller operations that would grow a kind of metadata beyond its limit. Replay is never limited. */
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { growthOf, type StateKind } from "./state_kinds.ts";

export const METADATA_LIMIT_KEY = "takhin.metadata.state.max.bytes";

const ENTRIES_PER_STEP = 16;

interface Usage {
  /** An upper bound: the last measurement plus all growth since. */
  readonly bytes: number;
  /** The map that was measured, or null if there has been growth since. */
  readonly measured: unknown;
}

function* measure(kind: StateKind, image: MetadataImage): Steps<Usage> {
  const measured = kind.mapOf(image);
  let bytes = 0;
  let entries = 0;
  for (const key of measured.keys()) {
    bytes += kind.bytesOf(image, key);
    if (++entries % ENTRIES_PER_STEP === 0) yield;
  }
  return { bytes, measured };
}

/** Valid for one leader epoch, in which it sees every operation. A kind is measured on first use, and at its limit. */
export class MetadataLimits {
  private readonly usages = new Map<StateKind, Usage>();

  /** Throws POLICY_VIOLATION if `records` must not be applied to `image`. */
  *admit(records: readonly MetadataRecord[], image: MetadataImage, bytesMax: number): Steps<void> {
    const totals = new Map<StateKind, number>();
    for (const [i, record] of records.entries()) {
      // A deletion may also write a tombstone config, and must always be possible.
      if (record.type === "RemoveTopicRecord") return;
      const growth = growthOf(record, image);
      if (growth !== null) totals.set(growth.kind, (totals.get(growth.kind) ?? 0) + growth.bytes);
      if ((i + 1) % ENTRIES_PER_STEP === 0) yield;
    }
    for (const [kind, added] of totals) {
      if (added <= 0) continue;
      let usage = this.usages.get(kind);
      if (
        usage === undefined ||
        (usage.bytes + added > bytesMax && usage.measured !== kind.mapOf(image))
      ) {
        usage = yield* measure(kind, image);
        this.usages.set(kind, usage);
      }
      const bytes = usage.bytes + added;
      if (bytes > bytesMax) {
        throw new KafkaError(
          "POLICY_VIOLATION",
          `The cluster's ${kind.name} would take ${bytes} bytes; the limit is ${bytesMax}. ` +
            `Delete unused ones, or raise ${METADATA_LIMIT_KEY} on the controllers.`,
        );
      }
      this.usages.set(kind, { bytes, measured: null });
    }
  }
}

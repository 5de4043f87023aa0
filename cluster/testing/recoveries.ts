import { EMPTY_MANIFEST, type Entry } from "../../storage/remote/manifest.ts";
import type { Recovery } from "../remote_restore/partition/recovery.ts";

/** Returns the recovery of a partition that has these entries, and no stored manifest. */
export function recoveryOf(entries: readonly Entry[]): Recovery {
  const manifest = { ...EMPTY_MANIFEST, entries, endOffset: entries.at(-1)?.nextOffset ?? 0 };
  const findings = { fillers: [], losses: [], cutTransactions: [], rebuilt: [] };
  return { tag: null, manifest, isEdited: true, entries, ...findings };
}

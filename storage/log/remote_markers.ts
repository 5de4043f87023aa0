/**
 * Empty files in the directory of a tiered log. They are not fsynced: each only adds a safety check,
 * and no record is deleted because one is missing.
 */
import { joinPath } from "../../lib/fs/files.ts";
import type { LogConfig } from "./log_config.ts";
import type { OpenLogState } from "./open_log_state.ts";

/** Some records exist only in the store, so a store that lacks them must be the wrong one. */
export const EVICTED_MARKER = "remote.evicted";

/** The store may have records that this log lacks, so it must not lead before they are compared. */
export const UNVERIFIED_MARKER = "remote.unverified";

export const NO_MARKERS: readonly string[] = [];

export function markersAmong(names: ReadonlySet<string>): readonly string[] {
  const markers = [EVICTED_MARKER, UNVERIFIED_MARKER].filter((marker) => names.has(marker));
  return markers.length === 0 ? NO_MARKERS : markers;
}

/** A compacted log is entirely local, unless segments were evicted under an earlier policy. */
export function isTiered({ remote, compact }: LogConfig, markers: readonly string[]): boolean {
  return remote !== null && (!compact || markers.includes(EVICTED_MARKER));
}

/**
 * Call it before deleting the local segments below the log start offset. If a crash then restores
 * an earlier start, the records that are missing from the store are known to have been deleted.
 */
export function onRemoteRecordsDeleted(parts: OpenLogState): void {
  // A compacted log with this marker is tiered, and must remain so until its config changes.
  if (parts.segments.config.compact || !parts.markers.includes(EVICTED_MARKER)) return;
  setMarker(parts, EVICTED_MARKER, false);
}

export function setMarker(parts: OpenLogState, marker: string, isSet: boolean): void {
  const others = parts.markers.filter((each) => each !== marker);
  parts.markers = isSet ? [...others, marker] : others;
  if (parts.isReleased) return;
  const { files } = parts.environment;
  const path = joinPath(parts.segments.directory, marker);
  try {
    if (isSet) files.writeFile(path, new Uint8Array(0));
    else files.remove(path);
  } catch (error) {
    parts.onFailure(error);
  }
}

/** The requests of a merge and of an expiry. Each step is the last of a sequence of patterns for `Tap.hold`. */
export const MERGE_READ = /^GET \S+\.parquet /;
export const MERGE_COMMIT = /^POST .*"operation":"replace"/s;
export const EXPIRY_COMMIT = /^POST .*"remove-snapshots"/s;
export const ANY = /^/;

export const MERGE_STEPS: Readonly<Record<string, readonly RegExp[]>> = {
  "the merged file's upload": [MERGE_READ, /^PUT \S+\.parquet /],
  "the merge's manifest upload": [MERGE_READ, /^PUT \S+-m\d+\.avro /],
  "the merge's manifest list upload": [MERGE_READ, /^PUT \S+\/snap-/],
  "the merge's commit": [MERGE_READ, MERGE_COMMIT],
};

export const EXPIRY_STEPS: Readonly<Record<string, readonly RegExp[]>> = {
  "the expiry's commit": [EXPIRY_COMMIT],
  "the deletion of a data file": [/<Key>\S+\.parquet</],
  "the deletion of a manifest": [/<Key>\S+-m\d+\.avro</],
  "the deletion of a manifest list": [/<Key>\S+\/snap-/],
  "the expiry's last commit": [/^POST .*"remove-properties"/s],
};

/** A killed merge leaves a data file, a manifest and a manifest list. The next task finishes a killed expiry. */
export const orphansMax = (step: string): number => step in MERGE_STEPS ? 3 : 0;

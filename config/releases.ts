/** The feature levels (KIP-584) of the Kafka releases that a cluster can be created at or upgraded to. */

/** In the order in which Kafka writes them. The quorum stores `kraft.version` separately. */
function levels(metadataVersion: number, shareVersion: number): ReadonlyMap<string, number> {
  return new Map([
    ["metadata.version", metadataVersion],
    ["eligible.leader.replicas.version", 1],
    ["group.version", 1],
    ["share.version", shareVersion],
    ["streams.version", 1],
    ["transaction.version", 2],
  ]);
}

export const RELEASE_LEVELS: ReadonlyMap<string, ReadonlyMap<string, number>> = new Map([
  ["4.3", levels(30, 1)],
  ["4.4", levels(33, 2)],
]);

export const LATEST_RELEASE = "4.4";

export const RELEASE_NAMES: string = [...RELEASE_LEVELS.keys()].join(" or ");

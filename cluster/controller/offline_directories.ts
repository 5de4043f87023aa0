/** Handles log directories that a broker reports as offline in its heartbeats (KIP-858). */
import type { Steps } from "../../lib/async/steps.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { areDirectoriesAssigned } from "../features.ts";
import type { BrokerImage } from "../image/metadata_image.ts";
import type { ControllerContext } from "./operation.ts";
import { partitionUpdates } from "./partition_updates.ts";

/** First version of BrokerRegistrationChangeRecord that includes log directories. */
const DIRECTORIES_VERSION = 2;

/**
 * Removes replicas in newly failed directories from the ISR and from leadership, and removes the
 * directories from the broker's registration until it registers again. A broker shuts itself down
 * if all of its directories fail.
 */
export function* offlineDirectoryRecords(
  broker: BrokerImage,
  offlineLogDirs: readonly string[],
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  if (!areDirectoriesAssigned(context.image)) return [];
  const failed = broker.directories.filter((id) => offlineLogDirs.includes(id));
  if (failed.length === 0) return [];
  const updates = yield* partitionUpdates(
    { removed: broker.id },
    ({ replicas, directories }) => failed.includes(directories[replicas.indexOf(broker.id)]),
    context,
  );
  const change = metadataRecord("BrokerRegistrationChangeRecord", DIRECTORIES_VERSION, {
    brokerId: broker.id,
    brokerEpoch: broker.epoch,
    logDirs: broker.directories.filter((id) => !failed.includes(id)),
  });
  return [...updates, change];
}

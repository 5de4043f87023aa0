/** Log directories that a broker reports as failed in its heartbeats (KIP-858). */
import type { Steps } from "../../lib/async/pacer.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { areDirectoriesAssigned } from "../features.ts";
import type { BrokerImage } from "../image/metadata_image.ts";
import type { ControllerContext } from "./operation.ts";
import { partitionUpdates } from "./partition_updates.ts";

/** The version of BrokerRegistrationChangeRecord that has directories. */
const DIRECTORIES_VERSION = 2;

/**
 * The replicas in directories that have newly failed leave the in-sync sets and lead no more; the
 * broker is known without these directories from then on, until it registers anew. A broker that has
 * lost all of them stops by itself.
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

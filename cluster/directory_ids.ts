/** Log directory IDs in the cluster metadata (KIP-858). */
import { uuidToBytes, ZERO_UUID } from "../protocol/codec/uuid.ts";
import type { BrokerImage, MetadataImage, PartitionImage } from "./image/metadata_image.ts";

/** Reserved directory IDs (`DirectoryId` in Kafka). */
export const MIGRATING_DIRECTORY = ZERO_UUID;
export const UNASSIGNED_DIRECTORY = "AAAAAAAAAAAAAAAAAAAAAQ";
export const LOST_DIRECTORY = "AAAAAAAAAAAAAAAAAAAAAg";

const RESERVED_DIRECTORIES_END = 100n;

/** Returns true for the first 100 IDs, which are reserved (`DirectoryId.reserved`). */
export function isReservedDirectory(id: string): boolean {
  const bytes = new Uint8Array(16);
  uuidToBytes(id, bytes, 0);
  return BigInt(`0x${bytes.toHex()}`) < RESERVED_DIRECTORIES_END;
}

/**
 * Returns true unless the replica's directory is known to be offline. Only such a replica can be
 * elected (`DirectoryId.isOnline`).
 */
export function isInOnlineDirectory(
  image: MetadataImage,
  partition: PartitionImage,
  replica: number,
): boolean {
  const directory = partition.directories[partition.replicas.indexOf(replica)];
  return directory !== undefined && isOnlineDirectory(image.brokers.get(replica), directory);
}

/** Returns true unless the broker is known not to have the directory. */
export function isOnlineDirectory(broker: BrokerImage | undefined, directory: string): boolean {
  if (directory === LOST_DIRECTORY) return false;
  if (directory === UNASSIGNED_DIRECTORY || directory === MIGRATING_DIRECTORY) return true;
  // A registration without directories predates KIP-858.
  const { directories = [] } = broker ?? {};
  return directories.length === 0 || directories.includes(directory);
}

/**
 * Returns the directory for a new replica: the broker's only one, or UNASSIGNED to let the broker
 * choose.
 */
export function defaultDirectory(image: MetadataImage, brokerId: number): string {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) return UNASSIGNED_DIRECTORY;
  if (broker.directories.length === 0) return MIGRATING_DIRECTORY;
  return broker.directories.length === 1 ? broker.directories[0] : UNASSIGNED_DIRECTORY;
}

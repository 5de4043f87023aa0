/**
 * A log directory that is gone while an empty one is there in its stead: most likely a disk that is
 * not mounted.
 */
import { isReservedDirectory } from "../cluster/directory_ids.ts";
import { hasOtherCopy, type MetadataImage } from "../cluster/image/metadata_image.ts";
import { DirectoryUnusableError, type LogDirectory } from "../storage/manager/log_directory.ts";

/**
 * The directories that replicas of a node lie in, as the metadata knows them, with the number of those that no
 * other node has: what others have is copied from them.
 */
function assignedDirectories(image: MetadataImage, nodeId: number): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { partitions } of image.topicsById.values()) {
    for (const partition of partitions) {
      const id = partition.directories[partition.replicas.indexOf(nodeId)];
      if (id === undefined || isReservedDirectory(id)) continue;
      counts.set(id, (counts.get(id) ?? 0) + (hasOtherCopy(partition, nodeId) ? 0 : 1));
    }
  }
  return counts;
}

/**
 * Refuses to go on where replicas lie in a directory that is not there, and a directory is there that
 * this node has never had: they would begin anew, empty. (Kafka does not start in an empty folder
 * that nobody has formatted; Takhin formats it.) A directory that is merely left out of `log.dirs` is
 * given up, as in Kafka. Throws `DirectoryUnusableError`.
 */
export function requireNoneReplaced(
  image: MetadataImage,
  nodeId: number,
  directories: readonly LogDirectory[],
): void {
  const registered = image.brokers.get(nodeId)?.directories ?? [];
  if (registered.length === 0 || directories.some(({ isOffline }) => isOffline)) return;
  const assigned = assignedDirectories(image, nodeId);
  const fresh = directories.find(({ id }) => !registered.includes(id) && !assigned.has(id));
  const missing = [...assigned].find(([id, count]) =>
    count > 0 && directories.every((each) => each.id !== id)
  );
  if (fresh === undefined || missing === undefined) return;
  const [id, count] = missing;
  const remedy = directories.length > 1
    ? `start once without ${fresh.path}: the partitions begin anew in the other folders`
    : `run "takhin cluster unregister ${nodeId}" and start again: the partitions begin ` +
      "anew, or wait for an unclean election if they have other replicas";
  throw new DirectoryUnusableError(
    `log.dirs: ${fresh.path} is new, but the directory with directory.id ${id}, ${count} of ` +
      "whose partitions nobody else has, is in none of the folders; mount its disk, or, if it is " +
      `lost, ${remedy}`,
  );
}

/** Lists the partitions that each instance serves, so that instances can route interactive queries. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { type Assignment, listPartitions } from "../modern/assignment.ts";
import type { StreamsMember } from "./member.ts";
import { inputsOf, type Topology } from "./topology/topology.ts";

interface ServedPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

/** Every member needs the whole list after each change, so only changed tasks are listed again. */
export type ServedPartitionsCache = WeakMap<Assignment, readonly ServedPartitions[]>;

interface EndpointPartitions {
  readonly userEndpoint: { readonly host: string; readonly port: number };
  readonly activePartitions: ServedPartitions[];
  readonly standbyPartitions: ServedPartitions[];
}

/**
 * Returns one entry per endpoint. The threads of an instance share it, and older clients keep only
 * the last of several entries. A task serves its partition of each input topic.
 * `INPUT_PARTITIONS_MAX` bounds the size of the result per replica of a task.
 */
export function partitionsByEndpoint(
  members: Iterable<StreamsMember>,
  topology: Topology,
  { topicsByName }: MetadataImage,
  cache: ServedPartitionsCache,
): EndpointPartitions[] {
  const partitionsOf = (tasks: Assignment) =>
    listPartitions(tasks).flatMap(({ topicId: subtopologyId, partitions }) => {
      const subtopology = topology.subtopologies.get(subtopologyId);
      return (subtopology === undefined ? [] : inputsOf(subtopology)).map((topic) => {
        const count = topicsByName.get(topic)?.partitions.length ?? 0;
        return { topic, partitions: partitions.filter((partition) => partition < count) };
      }).filter((served) => served.partitions.length > 0);
    });
  const append = (list: ServedPartitions[], tasks: Assignment) => {
    if (!cache.has(tasks)) cache.set(tasks, partitionsOf(tasks));
    for (const each of cache.get(tasks)!) list.push(each);
  };
  const entries = new Map<string, EndpointPartitions>();
  for (const { metadata: { userEndpoint }, assigned } of members) {
    if (userEndpoint === null) continue;
    const key = `${userEndpoint.port} ${userEndpoint.host}`;
    const entry = entries.get(key) ?? { userEndpoint, activePartitions: [], standbyPartitions: [] };
    entries.set(key, entry);
    append(entry.activePartitions, assigned.active);
    append(entry.standbyPartitions, assigned.standby);
  }
  return [...entries.values()];
}

/** Lists the partitions that each member serves, so that instances can route interactive queries. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { type Assignment, listPartitions } from "../modern/assignment.ts";
import type { StreamsMember } from "./member.ts";
import { inputsOf, type Topology } from "./topology/topology.ts";

/**
 * Returns one entry per member with an endpoint. A task serves its partition of each input topic.
 * `INPUT_PARTITIONS_MAX` bounds the size of the result per replica of a task.
 */
export function partitionsByEndpoint(
  members: Iterable<StreamsMember>,
  topology: Topology,
  { topicsByName }: MetadataImage,
) {
  const partitionsOf = (tasks: Assignment) =>
    listPartitions(tasks).flatMap(({ topicId: subtopologyId, partitions }) => {
      const subtopology = topology.subtopologies.get(subtopologyId);
      return (subtopology === undefined ? [] : inputsOf(subtopology)).map((topic) => {
        // As in Kafka, a smaller topic is limited by count, not by partition index.
        const count = topicsByName.get(topic)?.partitions.length ?? 0;
        return { topic, partitions: partitions.slice(0, count) };
      });
    });
  return [...members].flatMap(({ metadata: { userEndpoint }, assigned }) =>
    userEndpoint === null ? [] : {
      userEndpoint,
      activePartitions: partitionsOf(assigned.active),
      standbyPartitions: partitionsOf(assigned.standby),
    }
  );
}

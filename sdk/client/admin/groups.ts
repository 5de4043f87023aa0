/** One attempt of each admin call on a group, which can have any type. */
import { describeAnyGroup, resetGroupOffsets } from "../../../client/admin/any_group.ts";
import { committedOffsets, partitionName } from "../../../client/admin/group_offsets.ts";
import { deleteGroup as sendDeleteGroup } from "../../../client/admin/groups.ts";
import { nullOn } from "../../../client/admin/requests.ts";
import { shareOffsets } from "../../../client/admin/share_groups.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { LATEST } from "../../../client/consumer/reader.ts";
import { ErrorCode, errorMessage, errorName, KafkaError } from "../../../protocol/errors.ts";
import type { GroupDescription, GroupOffset, Position } from "../api.d.ts";
import type { Session } from "./session.ts";
import { findTopic, notFound, onlineOffsets, requireTopic } from "./topics.ts";

const ifMissing = nullOn("GROUP_ID_NOT_FOUND");

export async function describeGroup(
  { cluster }: Session,
  group: string,
): Promise<GroupDescription> {
  const { type, state, members } = await describeAnyGroup(cluster, group);
  return {
    group,
    type: type.toLowerCase(),
    state,
    members: members.map(({ memberId, clientId, clientHost, assignment }) => ({
      memberId,
      clientId,
      host: clientHost.replace(/^\//, ""),
      assignment: [...assignment ?? []].flatMap(([topic, partitions]) =>
        partitions.map((partition) => ({ topic, partition }))
      ),
    })),
  };
}

export async function deleteGroup(session: Session, group: string): Promise<boolean> {
  const { cluster } = session;
  // After an attempt that failed, only this read shows whether there was a group to delete.
  if (await describeAnyGroup(cluster, group).then(() => true, existsUnlessMissing)) {
    await session.change(() => sendDeleteGroup(cluster, group)).catch(ifMissing);
  }
  return session.mayHaveChanged;
}

/** Describing a group is denied if its members read a topic that is hidden from the caller. */
function existsUnlessMissing(error: unknown): boolean {
  nullOn("GROUP_ID_NOT_FOUND", "TOPIC_AUTHORIZATION_FAILED")(error);
  return (error as KafkaError).code !== ErrorCode.GROUP_ID_NOT_FOUND;
}

type Progress = ReadonlyMap<string, { topic: string; offset: number | null; lag?: number | null }>;

/** The broker computes the lag of a share group, because it omits acknowledged records. */
async function shareProgress(cluster: ClusterClient, group: string): Promise<Progress> {
  const offsets = await shareOffsets(cluster, group);
  return new Map(offsets.map(({ topic, partition, startOffset: offset, lag, errorCode }) => {
    requireNoError(errorCode);
    return [partitionName(topic, partition), { topic, offset, lag }];
  }));
}

export async function groupOffsets({ cluster }: Session, group: string): Promise<GroupOffset[]> {
  const found = await describeAnyGroup(cluster, group).catch(ifMissing);
  const progress: Progress = await (found?.type === "Share" ? shareProgress : committedOffsets)(
    cluster,
    group,
  );
  const topics = new Set([
    ...Array.from(progress.values(), ({ topic }) => topic),
    ...(found?.members ?? []).flatMap((
      each,
    ) => [...each.subscribedTopicNames ?? [], ...each.assignment?.keys() ?? []]),
  ]);
  // The end offsets are read last, so that they are not older than the committed offsets.
  const byTopic = await Promise.all(
    [...topics].sort().map(async (topic) => {
      const metadata = await findTopic(cluster, topic);
      if (metadata === null) return [];
      const ends = await onlineOffsets(cluster, metadata, LATEST);
      return metadata.partitions.map(({ partitionIndex: partition }) => {
        const { offset = null, lag } = progress.get(partitionName(topic, partition)) ?? {};
        const endOffset = ends.get(partition) ?? null;
        // An offset beyond the log end does not show which records the group has consumed.
        const distance = offset === null || endOffset === null || offset > endOffset
          ? null
          : endOffset - offset;
        return { topic, partition, offset, endOffset, lag: lag === undefined ? distance : lag };
      });
    }),
  );
  return byTopic.flat();
}

export async function alterGroupOffsets(
  session: Session,
  groupId: string,
  offsets: readonly Position[],
): Promise<void> {
  if (offsets.length === 0) return;
  const { cluster } = session;
  // The coordinator would commit the other partitions.
  for (const [topic, ofTopic] of Map.groupBy(offsets, ({ topic }) => topic)) {
    const count = (await requireTopic(session, topic)).partitions.length;
    const missing = ofTopic.find(({ partition }) => partition >= count);
    if (missing) throw notFound(session, `Partition ${partitionName(topic, missing.partition)}`);
  }
  const { type = "Classic" } = await describeAnyGroup(cluster, groupId).catch(ifMissing) ?? {};
  const partialFailure = await session.change(async () => {
    const failed = await resetGroupOffsets(cluster, { groupId, type }, offsets);
    if (failed.length === 0) return null;
    const [{ topic, partition, errorCode }] = failed;
    const error = errorCode === ErrorCode.UNKNOWN_MEMBER_ID
      ? new KafkaError(
        "NON_EMPTY_GROUP",
        `Group "${groupId}" has members: stop its consumers first`,
      )
      : new KafkaError(
        errorName(errorCode),
        `${partitionName(topic, partition)}: ${errorMessage(errorCode)}`,
      );
    if (failed.length === offsets.length && failed.every((each) => each.errorCode === errorCode)) {
      throw error;
    }
    return error;
  });
  if (partialFailure !== null) throw partialFailure;
}

/** Translates the topic IDs and the ends of the changelogs and outputs in the commits of `takhin/streams` (ADR 41). */
import {
  decodeStreamsCommit,
  encodeStreamsCommit,
  type StreamsCommit,
  topicKey,
  withTopicKeys,
} from "../../../protocol/data/streams_commit.ts";
import { partitionName, type PartitionOffset } from "../../admin/group_offsets.ts";
import type { ClusterClient } from "../../cluster.ts";
import { type Finding, groupFinding } from "../cutover.ts";
import type { GroupOffset, SurveyedTail } from "./resolve_commit.ts";
import { readMirrorTopics } from "../state.ts";
import type { Tail } from "./tail.ts";

export class StreamsTopics {
  /** Both are keyed by the local `topicKey` of each topic in the rollback. */
  private readonly names = new Map<string, string>();
  private readonly sourceKeys = new Map<string, string>();
  private readonly commits = new Map<GroupOffset, StreamsCommit>();
  /** By `partitionName`. */
  private readonly ends = new Map<string, Set<number>>();

  constructor(tails: readonly Tail[], private readonly offsets: readonly GroupOffset[]) {
    for (const { topic, local, source } of tails) {
      this.names.set(topicKey(local.topicId), topic);
      this.sourceKeys.set(topicKey(local.topicId), topicKey(source.topicId));
    }
    for (const each of offsets) {
      const commit = decodeStreamsCommit(each.metadata ?? "");
      if (commit === null) continue;
      this.commits.set(each, commit);
      this.mapEnds(each, commit, (name, end) => {
        this.ends.getOrInsertComputed(name, () => new Set()).add(end);
        return end;
      });
    }
  }

  /** Returns the local offsets of a partition that `translate` needs. */
  endsIn({ topic, partition }: Tail): number[] {
    return [...this.ends.get(partitionName(topic, partition)) ?? []];
  }

  /** Returns all offsets. `tails` is keyed by `partitionName`, and lacks a partition only if the rollback is blocked. */
  translate(tails: ReadonlyMap<string, SurveyedTail>): GroupOffset[] {
    return this.offsets.map((each) => {
      const commit = this.commits.get(each);
      if (commit === undefined) return each;
      const shifted = this.mapEnds(
        each,
        commit,
        (name, end) => tails.get(name)?.sourceOffsets.get(end) ?? end,
      );
      return { ...each, metadata: encodeStreamsCommit(withTopicKeys(shifted, this.sourceKeys)) };
    });
  }

  /** Without its internal topics, an application would skip input whose effects the source lacks. */
  async blockers(client: ClusterClient): Promise<Finding[]> {
    const groups = new Map<string, string>();
    for (const [{ groupId }, { changelogs, outputs, order }] of this.commits) {
      for (const key of Object.keys({ ...changelogs, ...outputs, ...order?.windows })) {
        if (!this.names.has(key)) groups.set(key, groupId);
      }
    }
    if (groups.size === 0) return [];
    const omitted = (await client.metadata(null)).topics.filter(({ name, topicId }) =>
      groups.has(topicKey(topicId)) && /-(changelog|repartition)$/.test(name!)
    );
    const mirrored = await readMirrorTopics(client, omitted.map(({ name }) => name!));
    return omitted.filter(({ name }) => mirrored.has(name!)).map(({ name, topicId }) =>
      groupFinding(
        groups.get(topicKey(topicId))!,
        `its offsets depend on ${name}; add that topic to --topics, or delete the group here`,
      )
    );
  }

  private mapEnds(
    { partition }: PartitionOffset,
    commit: StreamsCommit,
    map: (name: string, end: number) => number,
  ): StreamsCommit {
    const at = (key: string, index: number, end: number) =>
      this.names.has(key) ? map(partitionName(this.names.get(key)!, index), end) : end;
    const changelogs = Object.entries(commit.changelogs ?? {}).map((
      [key, end],
    ) => [key, at(key, partition, end)]);
    const outputs = Object.entries(commit.outputs ?? {})
      .map(([key, ends]) => [key, ends.map((end, index) => at(key, index, end))]);
    return {
      ...commit,
      changelogs: Object.fromEntries(changelogs),
      outputs: commit.outputs && Object.fromEntries(outputs),
    };
  }
}

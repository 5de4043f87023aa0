/** Reads everything that `mirror status` is derived from. */
import type { MirrorSettings, MirrorTopic } from "../../../config/mirror/model.ts";
import type { MirrorSourceReport } from "../../../protocol/mirror_report.ts";
import type { ClusterClient } from "../../cluster.ts";
import {
  type BrokerReport,
  type LeaderReport,
  leaderReports,
  readMirrorReports,
} from "../reports.ts";
import { readMirrorSettings, readMirrorTopics } from "../state.ts";

export interface TopicSnapshot extends MirrorTopic {
  readonly name: string;
  /** By partition. Null if its leader has not reported it in the topic's current state. */
  readonly leaders: readonly (LeaderReport | null)[];
}

export interface MirrorSnapshot {
  /** A monotonic time before the reports were requested. Subtracting a reported age gives a lower bound. */
  readonly requestedMs: number;
  readonly settings: MirrorSettings | null;
  readonly topics: readonly TopicSnapshot[];
  readonly brokers: readonly BrokerReport[];
  /** The report of the broker that listed the source's topics last. */
  readonly source: MirrorSourceReport | null;
}

export async function readSnapshot(client: ClusterClient): Promise<MirrorSnapshot> {
  const settings = await readMirrorSettings(client);
  const requestedMs = client.clock.monotonic();
  const brokers = settings === null ? [] : await readMirrorReports(client);
  const metadata = await client.metadata(null);
  const counts = new Map(metadata.topics.map(({ name, partitions }) => [name!, partitions.length]));
  const states = await readMirrorTopics(client, [...counts.keys()].sort());
  const reports = leaderReports(brokers);
  const topics = Array.from(states, ([name, topic]): TopicSnapshot => ({
    ...topic,
    name,
    leaders: Array.from({ length: counts.get(name)! }, (_, partition) => {
      const report = reports.get(name)?.get(partition);
      return report?.revision === topic.revision ? report : null;
    }),
  }));
  const ageOf = ({ listingAgeMs }: MirrorSourceReport) => listingAgeMs ?? Number.MAX_SAFE_INTEGER;
  const sources = brokers.flatMap(({ report }) => report?.source ?? [])
    .sort((a, b) => ageOf(a) - ageOf(b));
  return { requestedMs, settings, topics, brokers, source: sources.at(0) ?? null };
}

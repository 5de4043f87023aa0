/**
 * Elections that the active controller runs periodically: preferred leader election
 * (`auto.leader.rebalance.enable`), and unclean election for leaderless partitions whose topic
 * enables it (`unclean.leader.election.enable`).
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { NO_LEADER, type PartitionImage, type TopicImage } from "../image/metadata_image.ts";
import { changePartition, type Election } from "../partition_change.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";
import { changeContext, partitionsOf } from "./partition_updates.ts";
import { isUncleanElectionEnabled } from "./topic_config_values.ts";

/** Maximum number of elections per operation (`MAX_ELECTIONS_PER_IMBALANCE`). */
const ELECTIONS_MAX = 1_000;

/** An operation whose response is the number of leaders elected. */
export type Elections = Steps<ControllerResult<number>>;

/** Returns true if the operation reached the limit, so more elections may be needed. */
export const isUnfinished = (elected: number) => elected >= ELECTIONS_MAX;

/** Moves leadership to preferred replicas that are in the ISR. */
export function electPreferredLeaders(
  context: ControllerContext,
  allowsReturn: (brokerId: number) => boolean = () => true,
): Elections {
  return elect(
    "preferred",
    ({ leader, replicas }) => leader !== replicas[0] && allowsReturn(replicas[0]),
    context,
  );
}

/**
 * Starts elections for leaderless partitions that enable unclean election. Records may be
 * lost.
 */
export function electUncleanLeaders(context: ControllerContext): Elections {
  return elect(
    "unclean",
    ({ leader }, { name }) => leader === NO_LEADER && isUncleanElectionEnabled(name, context),
    context,
  );
}

function* elect(
  election: Election,
  needsElection: (partition: PartitionImage, topic: TopicImage) => boolean,
  context: ControllerContext,
): Elections {
  const records: MetadataRecord[] = [];
  for (const [topic, partitionId, partition] of partitionsOf(context.image)) {
    yield;
    if (!needsElection(partition, topic)) continue;
    const partitionContext = changeContext(topic, partitionId, context);
    const record = changePartition(partition, { election }, partitionContext);
    if (record !== null) records.push(record);
    if (isUnfinished(records.length)) break;
  }
  return { records, response: records.length };
}

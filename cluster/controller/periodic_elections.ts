/**
 * Elections that the active controller holds by itself from time to time: leadership goes back to the preferred
 * replicas (`auto.leader.rebalance.enable`), and partitions without a leader get one out of sync where their
 * topic allows that (`unclean.leader.election.enable`).
 */
import type { Steps } from "../../lib/async/pacer.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { NO_LEADER, type PartitionImage, type TopicImage } from "../image/metadata_image.ts";
import { changePartition, type Election } from "../partition_change.ts";
import type { ControllerContext, Decision } from "./operation.ts";
import { changeContext, partitionsOf } from "./partition_updates.ts";
import { isUncleanElectionEnabled } from "./topic_config_values.ts";

/** How many leaders one decision elects (`MAX_ELECTIONS_PER_IMBALANCE`). */
const ELECTIONS_MAX = 1_000;

/** Answers how many leaders it has elected; there may be more to do where that is `ELECTIONS_MAX`. */
export type Elections = Steps<Decision<number>>;

/** Whether there may be more to do after so many elections. */
export const isUnfinished = (elected: number) => elected >= ELECTIONS_MAX;

/** Has the preferred replicas lead that are in sync and do not. */
export function electPreferredLeaders(context: ControllerContext): Elections {
  return elect("preferred", ({ leader, replicas }) => leader !== replicas[0], context);
}

/** Has partitions without a leader led by whoever is there, where that is allowed: records may be lost. */
export function electUncleanLeaders(context: ControllerContext): Elections {
  return elect(
    "unclean",
    ({ leader }, { name }) => leader === NO_LEADER && isUncleanElectionEnabled(name, context),
    context,
  );
}

function* elect(
  election: Election,
  needsOne: (partition: PartitionImage, topic: TopicImage) => boolean,
  context: ControllerContext,
): Elections {
  const records: MetadataRecord[] = [];
  for (const [topic, partitionId, partition] of partitionsOf(context.image)) {
    yield;
    if (!needsOne(partition, topic)) continue;
    const facts = changeContext(topic, partitionId, context);
    const record = changePartition(partition, { election }, facts);
    if (record !== null) records.push(record);
    if (isUnfinished(records.length)) break;
  }
  return { records, response: records.length };
}

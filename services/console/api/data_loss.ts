/** The schema that dry runs use to report how much data a change deletes. */
import { z } from "zod";
import { Count } from "./common.ts";

export const DataLoss = z.object({
  cause: z.enum(["retention", "compaction", "remoteDeletion", "purge", "delete"]).meta({
    description: "Retention removes only whole segments, so records can outlive it. For " +
      "`compaction`, the totals are upper bounds: the latest record of each key is kept",
  }),
  records: Count.nullable().meta({
    description: "Number of offsets that become eligible for deletion; null if unknown",
  }),
  areRecordsEstimated: z.boolean().meta({
    description: "Whether `records` is derived from sizes, or includes compacted offsets",
  }),
  bytes: Count.nullable().meta({
    description: "Their size in one replica, including remote storage; null if unknown",
  }),
  areBytesEstimated: z.boolean().meta({
    description: "Whether `bytes` is derived from the average record size",
  }),
  isComplete: z.boolean().meta({
    description:
      "False if partitions are unavailable or hidden by ACLs; totals are then lower bounds",
  }),
  topics: z.array(z.object({ name: z.string(), records: Count })).meta({
    description: "The topics that lose the most records (at most 20)",
  }),
  topicCount: Count,
  groups: z.array(z.object({ groupId: z.string(), records: Count })).meta({
    description: "The groups that have not consumed the most of these records (at most 20)",
  }),
  groupCount: Count,
  areGroupsComplete: z.boolean().meta({ description: "False if there may be other such groups" }),
}).meta({ id: "DataLoss" });
export type DataLoss = z.infer<typeof DataLoss>;

export const dataLossFields = {
  dataLoss: z.array(DataLoss).nullable().meta({
    description: "The data that the change deletes, by cause. Null unless this is a dry run",
  }),
};

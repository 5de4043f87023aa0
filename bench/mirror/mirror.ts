/** Compares a mirror with MirrorMaker 2, and measures a mirror of many partitions. */
import { type Part, selectedLoads } from "../parts/part.ts";
import { Results } from "../results.ts";
import { describeBacklog, measureBacklog, MIRROR_MAKER } from "./backlog.ts";
import { describePartitions, layouts, measurePartitions } from "./partitions.ts";

export const mirror: Part = async (context) => {
  const note = `${describeBacklog(context)}\n${describePartitions(context)}`;
  const results = new Results("Mirroring", note, MIRROR_MAKER);
  if ("backlog".includes(context.only)) await measureBacklog(context, results);
  for (const layout of selectedLoads(context, layouts(context))) {
    await measurePartitions(context, layout, results);
  }
  return results;
};

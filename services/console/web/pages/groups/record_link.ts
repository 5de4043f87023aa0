import type { GroupPartition } from "../../../api/groups.ts";
import { linkTo } from "../../router.ts";

/** Links to the partition's records, with the group's next record open if one is waiting. */
export function nextRecordLink({ topic, partition, nextRecord }: GroupPartition): string {
  const position = nextRecord === null
    ? {}
    : { from: "offset", at: nextRecord, record: `${partition}-${nextRecord}` };
  return linkTo(["topics", topic], { partition, ...position });
}

/** Builds the report of a group's in-flight records. `protocol/share_report.ts` has its format. */
import { ConfigResourceType } from "../../../cluster/image/metadata_image.ts";
import { isFinal, NO_DEADLINE, type Run } from "../../../coordinator/share/partition/runs.ts";
import { DeliveryState } from "../../../coordinator/share/persister.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../protocol/messages/32_describe_configs.ts";
import {
  type ReportedRange,
  SHARE_REPORT_KEY,
  type SharePartitionReport,
} from "../../../protocol/share_report.ts";
import type { ShareLeader } from "./share_leader.ts";

/** The maximum number of ranges for one share-partition, and in the whole report. */
const PARTITION_RANGES_MAX = 256;
const REPORT_RANGES_MAX = 10_000;

/** This many ranges fit in a config value of 32,767 bytes, even if their member IDs need escapes. */
const ENTRY_RANGES_MAX = 64;

/** Returns the group whose report the request names, or undefined for an ordinary request. */
export function reportedGroup({ resources }: DescribeConfigsRequest): string | undefined {
  if (resources.length !== 1) return;
  const [{ resourceType, resourceName, configurationKeys: keys }] = resources;
  const isReport = resourceType === ConfigResourceType.GROUP && keys?.length === 1 &&
    keys[0] === SHARE_REPORT_KEY;
  return isReport ? resourceName : undefined;
}

function stateOf({ owner, state }: Run): ReportedRange["state"] {
  if (owner !== null) return "acquired";
  return state === DeliveryState.ARCHIVING ? "archiving" : "available";
}

function toRange(run: Run, epochMs: number): ReportedRange {
  const { firstOffset, lastOffset, deliveryCount, owner, deadlineMs } = run;
  return {
    firstOffset,
    lastOffset,
    state: stateOf(run),
    deliveryCount,
    memberId: owner?.memberId ?? null,
    deadline: deadlineMs === NO_DEADLINE ? null : Math.round(epochMs + deadlineMs),
  };
}

export function* inFlightReport(
  { partitions, environment: { options: { clock } } }: ShareLeader,
  groupId: string,
): Steps<DescribeConfigsResponse> {
  const configs = [{ name: SHARE_REPORT_KEY, value: "", readOnly: true }];
  const epochMs = clock.now() - clock.monotonic();
  let remaining = REPORT_RANGES_MAX;
  for (const { loaded, partition } of [...partitions.groups.get(groupId)?.values() ?? []]) {
    const inFlight = (loaded?.states.runs ?? [])
      .filter(({ state, deliveryCount }) => !isFinal(state) && deliveryCount > 0);
    const ranges = inFlight.slice(0, Math.min(PARTITION_RANGES_MAX, remaining))
      .map((run) => toRange(run, epochMs));
    remaining -= ranges.length;
    const counts = { acquired: 0, available: 0, archiving: 0 };
    for (const run of inFlight) counts[stateOf(run)] += run.size;
    for (let at = 0; at === 0 || at < ranges.length; at += ENTRY_RANGES_MAX) {
      const report: SharePartitionReport = {
        partition: partition.index,
        startOffset: loaded?.states.startOffset ?? null,
        ranges: ranges.slice(at, at + ENTRY_RANGES_MAX),
        counts: loaded === null ? undefined : counts,
        isComplete: loaded !== null && ranges.length === inFlight.length,
      };
      configs.push({ name: partition.topic, value: JSON.stringify(report), readOnly: true });
    }
    yield;
  }
  return { results: [{ resourceType: ConfigResourceType.GROUP, resourceName: groupId, configs }] };
}

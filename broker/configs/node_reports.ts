/**
 * Serves a node's reports to other nodes. A report travels as a broker config key that DescribeConfigs never lists
 * and returns only to a node that names it (ADR 23).
 */
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../protocol/messages/32_describe_configs.ts";
import { NEXT_RECORD_KEY, reportKey } from "../../protocol/node_report.ts";
import {
  type PartitionStall,
  STALL_GROUPS_MAX,
  STALL_REPORT_KEY,
  type StallHeader,
} from "../../protocol/stall_report.ts";

const REPORT_KINDS = [
  "clients",
  "traffic",
  "problems",
  "tiering",
  "connect",
  "storage",
  "peers",
  "mirror",
  "build",
  "keys",
  "stalls",
  "owners",
] as const;

export type ReportKind = typeof REPORT_KINDS[number];

/** The source of this node's reports. server/ implements it; the broker only passes them on as JSON. */
export interface NodeReports {
  /** Resolves to null if the node keeps no reports, because it has no HTTP listener. */
  localReport(kind: ReportKind): Promise<object | null>;
  /** Keyed by group. Omits the groups whose state is unknown here. */
  stalls(groupIds: readonly string[]): Promise<ReadonlyMap<string, GroupStalls>>;
}

export interface GroupStalls extends StallHeader {
  readonly partitions: { readonly topic: string; readonly stall: PartitionStall }[];
}

/** A config value holds at most 32,767 bytes, so a longer report is split over several entries. */
const VALUE_CHARACTERS_MAX = 32_000;

/** Returns the kind of report that the request names, or undefined for an ordinary request. */
export function requestedReport({ resources }: DescribeConfigsRequest): ReportKind | undefined {
  if (resources.length !== 1 || resources[0].resourceType !== ConfigResourceType.BROKER) return;
  const keys = resources[0].configurationKeys;
  return keys?.length === 1 ? REPORT_KINDS.find((kind) => reportKey(kind) === keys[0]) : undefined;
}

/** Whether a resource queries next records. Every key but the first must be a position, so that the query reveals no config. */
export function isNextRecordQuery(
  { resourceType, configurationKeys: keys }: DescribeConfigsRequest["resources"][number],
): boolean {
  return resourceType === ConfigResourceType.TOPIC && keys?.[0] === NEXT_RECORD_KEY &&
    keys.length > 1 && keys.every((key, i) => i === 0 || key.includes(":"));
}

/** Returns the groups whose stall report the request names, or undefined for an ordinary request. */
export function stallReportGroups({ resources }: DescribeConfigsRequest): string[] | undefined {
  const isReport = resources.length > 0 && resources.length <= STALL_GROUPS_MAX &&
    resources.every(({ resourceType, configurationKeys: keys }) =>
      resourceType === ConfigResourceType.GROUP && keys?.length === 1 &&
      keys[0] === STALL_REPORT_KEY
    );
  return isReport ? [...new Set(resources.map(({ resourceName }) => resourceName))] : undefined;
}

export function* stallResponse(
  report: ReadonlyMap<string, GroupStalls>,
): Steps<DescribeConfigsResponse> {
  const entry = (name: string, value: object) => ({
    name,
    value: JSON.stringify(value),
    readOnly: true,
  });
  const results = [];
  for (const [resourceName, { partitions, ...header }] of report) {
    const entries = yield* mapInSteps(partitions, ({ topic, stall }) => entry(topic, stall));
    const configs = [entry(STALL_REPORT_KEY, header), ...entries];
    results.push({ resourceType: ConfigResourceType.GROUP, resourceName, configs });
  }
  return { results };
}

/** Encodes a report as ASCII-only JSON, which can be split at any position. A null report has no entries. */
export function reportResponse(
  { resources: [{ resourceType, resourceName, configurationKeys }] }: DescribeConfigsRequest,
  report: object | null,
): DescribeConfigsResponse {
  const escaped = (character: string) =>
    `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const text = report === null ? "" : JSON.stringify(report).replace(/[^ -~]/g, escaped);
  const configs = [];
  for (let at = 0; at < text.length; at += VALUE_CHARACTERS_MAX) {
    const value = text.slice(at, at + VALUE_CHARACTERS_MAX);
    configs.push({ name: configurationKeys![0], value, readOnly: true });
  }
  return { results: [{ resourceType, resourceName, configs }] };
}

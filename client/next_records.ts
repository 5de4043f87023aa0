/** Requests the next data records at some offsets, for time lag. Only Takhin reports them. */
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { DescribeConfigs } from "../protocol/messages/32_describe_configs.ts";
import { type NextRecord, positionKey, type RecordPosition } from "../protocol/next_record.ts";
import { NEXT_RECORD_KEY } from "../protocol/node_report.ts";
import { RESOURCE_TYPES } from "./admin/configs.ts";
import type { RequestSender } from "./admin/requests.ts";

/** Queries the leader of at most `POSITIONS_MAX` positions. Returns a result for each, or null if it is unknown. */
export async function requestNextRecords(
  leader: RequestSender,
  positions: readonly RecordPosition[],
): Promise<(NextRecord | null)[]> {
  const { results } = await leader.request(DescribeConfigs, {
    resources: Array.from(Map.groupBy(positions, ({ topic }) => topic), ([topic, ofTopic]) => ({
      resourceType: RESOURCE_TYPES.topic,
      resourceName: topic,
      configurationKeys: [NEXT_RECORD_KEY, ...new Set(ofTopic.map(positionKey))],
    })),
  });
  const found = new Map<string, NextRecord>();
  for (const { resourceName, configs } of results) {
    for (const { name, value } of configs) {
      found.set(`${resourceName} ${name}`, parsePlainJson(value!));
    }
  }
  return positions.map((each) => found.get(`${each.topic} ${positionKey(each)}`) ?? null);
}

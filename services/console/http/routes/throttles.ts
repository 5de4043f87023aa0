/** Routes for the reassignment throttle and for Kafka's replication throttles. */
import { setThrottle } from "../../../../client/admin/reassignment/execute.ts";
import { listReassignments } from "../../../../client/admin/reassignment/layout.ts";
import { NOTICES } from "../../../../client/admin/reassignment/notices.ts";
import {
  readReplicationThrottles,
  removeReplicationThrottles,
} from "../../../../client/admin/reassignment/replication_throttles.ts";
import { ActivityChangeQuery } from "../../api/activity.ts";
import {
  ReassignmentThrottleSet,
  ReplicationThrottles,
  ReplicationThrottlesRemoved,
  SetReassignmentThrottle,
} from "../../api/reassignments.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";
import { toNotice } from "./reassignment_plans.ts";

const path = "/replication-throttles";
const tag = "Activity";

const set = operation({
  method: "put",
  path: "/reassignments/throttle",
  tag,
  summary: "Change or lift the throttle of the ongoing reassignments",
  role: "admin",
  query: ActivityChangeQuery,
  body: SetReassignmentThrottle,
  response: ReassignmentThrottleSet,
  async run({ query: { dryRun = false }, body: { throttleBytesPerSecond: after } }, { cluster }) {
    return { dryRun, warnings: [], before: await setThrottle(cluster, after, dryRun), after };
  },
});

function readThrottles({ cluster, serviceHost, caller }: ApiContext) {
  const topics = serviceHost.topicsWithConfigs.filter(serviceHost.describeFilter(caller, "TOPIC"));
  return readReplicationThrottles(cluster, topics);
}

const list = operation({
  method: "get",
  path,
  tag,
  summary: "List replication throttles, such as those of kafka-reassign-partitions",
  role: "view",
  response: ReplicationThrottles,
  async run(_, context) {
    const throttles = await readThrottles(context);
    const isSet = throttles.brokers.length + throttles.topics.length > 0;
    return {
      ...throttles,
      isLeftover: isSet && (await listReassignments(context.cluster)).length === 0,
    };
  },
});

const remove = operation({
  method: "delete",
  path,
  tag,
  summary: "Remove the replication throttles of all brokers and topics",
  role: "admin",
  query: ActivityChangeQuery,
  response: ReplicationThrottlesRemoved,
  async run({ query: { dryRun = false } }, context) {
    const throttles = await readThrottles(context);
    if (!dryRun) await removeReplicationThrottles(context.cluster, throttles);
    const { missingBrokers } = throttles;
    const warnings = missingBrokers.length === 0 ? [] : [NOTICES.throttlesUnknown(missingBrokers)];
    return { dryRun, warnings: warnings.map(toNotice), ...throttles };
  },
});

export const THROTTLE_OPERATIONS = [set, list, remove];

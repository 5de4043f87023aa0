/** Routes for the state of brokers, the controller quorum and partitions. */
import { Brokers, ClusterPartitions, ClusterPartitionsQuery } from "../../api/brokers.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { getLiveness } from "../../state/availability.ts";
import { surveyBrokers } from "../../state/health/brokers.ts";
import { matchingPartitions } from "../../state/health/partitions.ts";
import { readStorage } from "../../state/health/storage.ts";
import { listPage } from "../../state/list_page.ts";
import { operation } from "../operation.ts";

const brokers = operation({
  method: "get",
  path: "/brokers",
  tag: "Cluster",
  summary: "Describe the brokers, their disks and the controller quorum",
  role: "view",
  response: Brokers,
  async run(_, context) {
    const [{ nodes, hasController, quorum, issues }, storage, reports] = await Promise.all([
      surveyBrokers(context),
      readStorage(context),
      context.serviceHost.reports.builds(context.caller),
    ]);
    const builds = reports.sort(([a], [b]) => a - b)
      .map(([nodeId, { version, commit }]) => ({ nodeId, version, commit }));
    return { nodes, hasController, quorum, issues, storage, builds };
  },
});

const partitions = operation({
  method: "get",
  path: "/partitions",
  tag: "Cluster",
  summary: "List the partitions of all topics by replication state and broker",
  description: "Includes internal topics. A broker that does not respond counts as out of sync, " +
    "even if the controller has not fenced it yet.",
  role: "view",
  query: ClusterPartitionsQuery,
  response: ClusterPartitions,
  async run({ query }, { serviceHost, caller }) {
    const { q = "", order = "asc", limit = PAGE_LIMIT, after } = query;
    const liveness = await getLiveness(serviceHost);
    const all = await serviceHost.scheduler.run(
      matchingPartitions(serviceHost.topics.values(), liveness, {
        canDescribe: serviceHost.describeFilter(caller, "TOPIC"),
        states: query.state,
        brokers: query.broker,
      }),
    );
    return await listPage(serviceHost, all, {
      q,
      order,
      limit,
      after,
      textOf: ({ topic }) => topic,
      valueOf: ({ topic }) => topic,
      nameOf: ({ partition }) => String(partition).padStart(10, "0"),
    });
  },
});

export const BROKER_OPERATIONS = [brokers, partitions];

/** The v3 routes for the cluster and its brokers. */
import { describeCluster, type RegisteredBroker } from "../../../client/admin/brokers.ts";
import type { ProxyOperation } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { notFound } from "../http/errors.ts";
import { CLUSTER, collection, JSON_ONLY, related, requireCluster, resource } from "./resources.ts";
import { BROKER, BROKERS, CLUSTER_DATA, CLUSTERS } from "./schemas.ts";

async function clusterData(call: Call) {
  const { controllerId } = await describeCluster(call.client);
  return resource(call, "KafkaCluster", [], [], {
    controller: controllerId < 0 ? null : related(call, "brokers", controllerId),
    acls: related(call, "acls"),
    brokers: related(call, "brokers"),
    broker_configs: related(call, "broker-configs"),
    consumer_groups: related(call, "consumer-groups"),
    topics: related(call, "topics"),
    partition_reassignments: related(call, "topics", "-", "partitions", "-", "reassignment"),
  });
}

function brokerData(call: Call, { id: brokerId, host, port, rack }: RegisteredBroker) {
  const path = ["brokers", brokerId];
  return resource(call, "KafkaBroker", path, [["broker", brokerId]], {
    broker_id: brokerId,
    host,
    port,
    rack,
    configs: related(call, ...path, "configs"),
    partition_replicas: related(call, ...path, "partition-replicas"),
  });
}

export const CLUSTER_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "get",
    path: "/v3/clusters",
    ...JSON_ONLY,
    summary: "List clusters (always exactly one)",
    response: CLUSTERS,
    run: async (call) => ({
      kind: "KafkaClusterList",
      metadata: { self: call.links.to("v3", "clusters"), next: null },
      data: [await clusterData(call)],
    }),
  },
  {
    method: "get",
    path: CLUSTER,
    ...JSON_ONLY,
    summary: "Get the cluster",
    response: CLUSTER_DATA,
    run(call) {
      requireCluster(call, notFound().message);
      return clusterData(call);
    },
  },
  {
    method: "get",
    path: `${CLUSTER}/brokers`,
    ...JSON_ONLY,
    summary: "List brokers",
    response: BROKERS,
    async run(call) {
      requireCluster(call);
      const { brokers } = await describeCluster(call.client);
      const data = brokers.map((broker) => brokerData(call, broker));
      return collection(call, "KafkaBrokerList", ["brokers"], data);
    },
  },
  {
    method: "get",
    path: `${CLUSTER}/brokers/{broker}`,
    ...JSON_ONLY,
    summary: "Get a broker",
    response: BROKER,
    async run(call) {
      const id = call.intParam("broker");
      requireCluster(call);
      const broker = (await describeCluster(call.client)).brokers.find((each) => each.id === id);
      if (broker === undefined) throw notFound();
      return brokerData(call, broker);
    },
  },
];

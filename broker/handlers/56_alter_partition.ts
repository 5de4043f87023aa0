/**
 * API 56, AlterPartition: a partition leader proposes an ISR change to the controller (KIP-497).
 */
import { LINK_REPORT_TOPIC_ID } from "../../cluster/broken_links.ts";
import { alterPartition as decide } from "../../cluster/controller/alter_partition.ts";
import { AlterPartition } from "../../protocol/messages/56_alter_partition.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const alterPartition = apiHandler({
  api: AlterPartition,
  handle(request, { services, version }) {
    const { brokerId, brokerEpoch, topics: [first] } = request;
    if (first?.topicId !== LINK_REPORT_TOPIC_ID) {
      return services.controller.submit((context) => decide(request, version, context));
    }
    const unreachable = first.partitions.map(({ partitionIndex }) => partitionIndex);
    services.heartbeatManager.onLinkReport(brokerId, brokerEpoch, unreachable);
    return {};
  },
  failed: ({ code }) => ({ errorCode: code }),
});

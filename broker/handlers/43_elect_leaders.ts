/** API 43, ElectLeaders: handled by the controller (KIP-183, KIP-460). */
import { electLeaders as decide } from "../../cluster/controller/partitions.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** Before this version, errors are reported only per partition. */
const TOP_LEVEL_ERROR_VERSION = 1;

export const electLeaders = apiHandler({
  api: ElectLeaders,
  forwards: "all",
  handle: (request, { services }) => {
    if (request.topicPartitions?.length === 0) return {};
    return services.controller.submit((context) => decide(request, context), request.timeoutMs);
  },
  failed({ code, message }, request, { version }) {
    const replicaElectionResults = (request.topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({
        partitionId,
        errorCode: code,
        errorMessage: message,
      })),
    }));
    return version < TOP_LEVEL_ERROR_VERSION
      ? { replicaElectionResults }
      : { errorCode: code, replicaElectionResults };
  },
});

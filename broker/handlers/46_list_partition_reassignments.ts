/** API 46, ListPartitionReassignments: lists the reassignments in progress (KIP-455). */
import { listPartitionReassignments as list } from "../../cluster/controller/partitions.ts";
import {
  ListPartitionReassignments,
} from "../../protocol/messages/46_list_partition_reassignments.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const listPartitionReassignments = apiHandler({
  api: ListPartitionReassignments,
  forwards: "all",
  handle: (request, { services }) => services.controller.read((context) => list(request, context)),
  failed({ code, message }, request) {
    const topics = (request.topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex })),
    }));
    return { errorCode: code, errorMessage: message, topics };
  },
});

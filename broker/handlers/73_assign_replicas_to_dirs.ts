/** API 73, AssignReplicasToDirs: a broker reports the log directory of its replicas (KIP-858). */
import { assignReplicasToDirs as decide } from "../../cluster/controller/replica_directories.ts";
import { AssignReplicasToDirs } from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const assignReplicasToDirs = apiHandler({
  api: AssignReplicasToDirs,
  handle: (request, { services }) =>
    services.controller.submit((context) => decide(request, context)),
  failed: ({ code }) => ({ errorCode: code }),
});

/** API 56, AlterPartition: a leader tells who is in sync with it, and the controller decides (KIP-497). */
import { alterPartition as decide } from "../../cluster/controller/alter_partition.ts";
import { AlterPartition } from "../../protocol/messages/56_alter_partition.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const alterPartition = apiHandler({
  api: AlterPartition,
  handle: (request, { services, version }) =>
    services.controller.decide((context) => decide(request, version, context)),
  failed: ({ code }) => ({ errorCode: code }),
});

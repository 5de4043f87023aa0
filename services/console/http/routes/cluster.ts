/** The route that identifies the caller. */
import { Me } from "../../api/cluster.ts";
import { operation } from "../operation.ts";

const me = operation({
  method: "get",
  path: "/me",
  tag: "Cluster",
  summary: "Get the current user and role",
  role: "view",
  response: Me,
  run: (_, { caller: { principal, role } }) => ({
    user: `${principal.type}:${principal.name}`,
    role,
  }),
});

export const CLUSTER_OPERATIONS = [me];

/** The cluster as a whole. */
import { Me } from "../../api/cluster.ts";
import { operation } from "../operation.ts";

const me = operation({
  method: "get",
  path: "/me",
  tag: "Cluster",
  summary: "Who you are, and what you may do",
  role: "view",
  response: Me,
  run: (_, { asker: { principal, role } }) => ({
    user: `${principal.type}:${principal.name}`,
    role,
  }),
});

export const CLUSTER_OPERATIONS = [me];

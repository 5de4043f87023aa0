/** What whoever looks at the page may do. The node refuses the rest: the page only hides it. */
import type { Me } from "../../api/cluster.ts";
import { NOT_SIGNED_IN } from "./request.ts";
import { useResource } from "./resource.ts";

const ROLES: readonly Me["role"][] = ["view", "read", "write", "admin"];

export function useMe(): Me | undefined {
  return useResource<Me>("me").data;
}

/** Whether the node wants to know who somebody is. */
export function useNeedsLogin(): boolean {
  return useResource<Me>("me").error?.status === NOT_SIGNED_IN;
}

/** Whether a role, or one that has more, is given. Nothing is, until it is known. */
export function useCan(role: Me["role"]): boolean {
  const me = useMe();
  return me !== undefined && ROLES.indexOf(me.role) >= ROLES.indexOf(role);
}

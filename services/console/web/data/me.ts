/** The current user's permissions. The UI only hides controls; the server enforces access. */
import type { Me } from "../../api/cluster.ts";
import { UNAUTHORIZED } from "./request.ts";
import { useResource } from "./resource.ts";

const ROLES: readonly Me["role"][] = ["view", "read", "write", "admin"];

export function useMe(): Me | undefined {
  return useResource<Me>("me").data;
}

/** Whether the server requires the user to log in. */
export function useNeedsLogin(): boolean {
  return useResource<Me>("me").error?.status === UNAUTHORIZED;
}

/** Whether the user has at least this role. False until the user is known. */
export function useHasRole(role: Me["role"]): boolean {
  const me = useMe();
  return me !== undefined && ROLES.indexOf(me.role) >= ROLES.indexOf(role);
}

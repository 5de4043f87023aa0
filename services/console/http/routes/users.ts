/** Routes for SCRAM users (RFC 5802), whose credentials are stored in the cluster metadata. */
import { z } from "zod";
import { apiKeysOf } from "../../../../client/api_keys.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import {
  describeUsers,
  removeUser,
  setPassword,
  userNotFound,
} from "../../../../client/admin/scram_passwords.ts";
import { nullOn } from "../../../../client/admin/requests.ts";
import {
  AccessChangeQuery,
  UpsertQuery,
  type User,
  UserChanged,
  UserPassword,
  Users,
  UsersQuery,
} from "../../api/access.ts";
import { type Notice, PAGE_LIMIT } from "../../api/common.ts";
import { listPage } from "../../state/list_page.ts";
import { ConsoleError } from "../console_error.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";

const DEFAULT_MECHANISM = "SCRAM-SHA-512";

/**
 * Callers who change their own password revoke their credential with the first of several requests. Stopping
 * there would leave the old password valid for the other mechanism.
 */
async function irrevocableClient({ serviceHost, caller }: ApiContext): Promise<ClusterClient> {
  await serviceHost.requireAccess(caller);
  return serviceHost.clientOf({ ...caller, revocation: undefined });
}

/** The caller's Describe request comes first, so that a denied caller learns no usernames. */
async function requireNewUser({ cluster, serviceHost }: ApiContext, user: string): Promise<void> {
  const described = await describeUsers(cluster, [user]).catch(
    nullOn("CLUSTER_AUTHORIZATION_FAILED"),
  );
  if (described === null) {
    const message = `Cannot check whether user ${user} exists. This needs Describe on the cluster.`;
    throw new ConsoleError(403, "CLUSTER_AUTHORIZATION_FAILED", message);
  }
  const isScram = described.some(({ credentials }) => credentials.length > 0);
  if (!isScram && !await serviceHost.hasUser(user)) return;
  const advice = isScram
    ? ". To change the password, select Password in the list of users."
    : ' as a PLAIN user. To add a SCRAM password, run "takhin user add".';
  throw new ConsoleError(409, "DUPLICATE_RESOURCE", `User ${user} already exists${advice}`);
}

/** `apiKeys` is null if the caller may not list them. */
function revocationWarnings(apiKeys: readonly string[] | null): Notice[] {
  if (apiKeys === null || apiKeys.length === 0) return [];
  const keys = apiKeys.join(", ");
  const message = `Deleting this user also revokes their API keys: ${keys}.`;
  return [{ code: "apiKeysRevoked", message, remedy: null, values: { keys } }];
}

const UserName = z.object({ user: z.string().min(1).max(1_000).meta({ example: "alice" }) });

const list = operation({
  method: "get",
  path: "/users",
  tag: "Access",
  summary: "List users",
  description: "Lists SCRAM users, whose credentials are stored in the cluster metadata.",
  role: "admin",
  query: UsersQuery,
  response: Users,
  run: async ({ query: { q = "", order = "asc", limit = PAGE_LIMIT, after } }, context) =>
    await listPage(context.serviceHost, await describeUsers(context.cluster) as User[], {
      q,
      order,
      limit,
      after,
      textOf: ({ name }) => name,
      nameOf: ({ name }) => name,
      valueOf: ({ name }) => name,
    }),
});

const set = operation({
  method: "put",
  path: "/users/{user}",
  tag: "Access",
  summary: "Set a user's password",
  description: "Also updates the user's credentials for other mechanisms.",
  role: "admin",
  params: UserName,
  query: UpsertQuery,
  body: UserPassword,
  response: UserChanged,
  run: async ({ params: { user }, query: { dryRun = false, createOnly }, body }, context) => {
    const { password, mechanism = DEFAULT_MECHANISM, iterations } = body;
    if (createOnly) await requireNewUser(context, user);
    if (!dryRun) {
      using cluster = await irrevocableClient(context);
      await setPassword(cluster, user, password, { mechanism, iterations });
    }
    return { dryRun, warnings: [], name: user };
  },
});

const remove = operation({
  method: "delete",
  path: "/users/{user}",
  tag: "Access",
  summary: "Delete a user's SCRAM credentials",
  description: "Also revokes the user's API keys and delegation tokens.",
  role: "admin",
  params: UserName,
  query: AccessChangeQuery,
  response: UserChanged,
  run: async ({ params: { user }, query: { dryRun = false } }, context) => {
    const warnings = revocationWarnings(await apiKeysOf(context.cluster, user));
    if (!dryRun) {
      using cluster = await irrevocableClient(context);
      await removeUser(cluster, user);
    } else if (!(await describeUsers(context.cluster)).some(({ name }) => name === user)) {
      throw userNotFound(user);
    }
    return { dryRun, warnings, name: user };
  },
});

export const USER_OPERATIONS = [list, set, remove];

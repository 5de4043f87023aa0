/** Each API's response to principals with no permissions or only a few. */
import { API_TABLE } from "../../../../broker/dispatch/preload_handlers.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { CreateAcls } from "../../../../protocol/messages/30_create_acls.ts";
import type { Draft, Message } from "../../../../protocol/schema/schema.ts";
import { CLUSTER_NAME } from "../../../../security/acl.ts";
import { type AclDraft, createAcl } from "../../../../security/testing/acls.ts";
import { until } from "../dynamic_configs.ts";
import type { Target } from "../target.ts";
import { deleteTopics } from "../topics_setup.ts";
import { requestsWith } from "./requests.ts";
import { createResources, SHARE_GROUP, TOPICS } from "./resources.ts";
import { asUser } from "./setup.ts";

const CLUSTER = { type: "CLUSTER", name: CLUSTER_NAME, user: "carol" } as const;

/** bob has some topic and group permissions, carol has cluster permissions, and alice has none. */
const ACLS: readonly AclDraft[] = [
  { ...CLUSTER, operation: "DESCRIBE" },
  { ...CLUSTER, operation: "CREATE" },
  { ...CLUSTER, operation: "ALTER_CONFIGS" },
  { ...CLUSTER, operation: "IDEMPOTENT_WRITE" },
  { operation: "DESCRIBE", name: "*", user: "carol" },
  { operation: "DESCRIBE", name: "shut", user: "carol", permission: "DENY" },
  { operation: "READ", name: "s", pattern: "PREFIXED" },
  { operation: "WRITE", name: "seen" },
  { operation: "WRITE", name: "shut" },
  { operation: "WRITE", name: "shut", user: "*", permission: "DENY" },
  { operation: "ALTER_CONFIGS", name: "seen" },
  { operation: "CREATE", name: "own", pattern: "PREFIXED" },
  { operation: "DESCRIBE", name: "own", pattern: "PREFIXED" },
  { type: "GROUP", operation: "READ", name: "g" },
  { type: "GROUP", operation: "DELETE", name: "d" },
  { type: "GROUP", operation: "DESCRIBE_CONFIGS", name: "g" },
  { type: "GROUP", operation: "READ", name: SHARE_GROUP, pattern: "PREFIXED" },
  { type: "GROUP", operation: "DELETE", name: SHARE_GROUP },
  { type: "TRANSACTIONAL_ID", operation: "WRITE", name: "x" },
];

/** Creates the resources and their ACLs. Returns the topic ids. */
async function prepare(admin: Target): Promise<Map<string, string>> {
  const ids = await createResources(admin);
  const creations = ACLS.map((draft) => {
    const { id: _, patternType, ...acl } = createAcl("", { user: "bob", ...draft });
    return { ...acl, resourcePatternType: patternType };
  });
  await admin.get(CreateAcls, 3, { creations });
  return ids;
}

export async function testPermissions(target: Target): Promise<void> {
  let ids = new Map<string, string>();
  await asUser(target, "admin", async (admin) => {
    ids = await prepare(admin);
  });
  const bodies = requestsWith(ids);
  for (const user of ["bob", "alice", "carol"] as const) {
    await asUser(target, user, async (client) => {
      if (user === "bob") {
        // Wait until the broker has applied the ACLs.
        await until(async () =>
          (await client.get(Metadata, 9, { topics: null })).topics.length === 2
        );
      }
      // carol is allowed to create these topics.
      if (user !== "carol") {
        const topics = ["s-new", "other-new"].map((name) => ({ name }));
        await client.sendAllVersions("to be created", Metadata, { topics });
      }
      for (const { api } of API_TABLE) {
        // The response would contain directory paths, which differ.
        if (user === "carol" && api.name === "DescribeLogDirs") continue;
        for (const [i, body] of (bodies[api.name] ?? []).entries()) {
          await client.sendAllVersions(`permissions ${i}`, api, body as Draft<Message>);
        }
      }
    });
  }
  await asUser(target, "admin", (admin) => deleteTopics(admin, TOPICS));
}

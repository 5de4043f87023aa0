/** `mirror check` with a source that has other tenants, or that allows everything without an ACL. */
import { createAcls } from "../../../client/admin/acls.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import type { CheckResult } from "../../../client/mirror/check/check_mirror.ts";
import type { Finding } from "../../../client/mirror/check/findings.ts";
import { readMirrorSettings } from "../../../client/mirror/state.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { type AclDraft, createAcl } from "../../../security/testing/acls.ts";
import { MirrorPair, type PairNode } from "../../support/mirror/mirror_pair.ts";
import { SECURED, storeAcls } from "../../support/secured_broker.ts";
import { addTopic } from "../../support/topics.ts";

const OPEN = {
  "authorizer.class.name": SECURED["authorizer.class.name"],
  "allow.everyone.if.no.acl.found": "true",
};

const add = ({ client }: PairNode, ...drafts: AclDraft[]) =>
  createAcls(client, drafts.map((draft) => createAcl("", draft)));

async function check({ source, mirror }: MirrorPair, ...options: string[]): Promise<CheckResult> {
  const { out } = await mirror.run(
    "mirror",
    "check",
    "--json",
    "--source",
    source.address,
    ...options,
  );
  const result: CheckResult = JSON.parse(out);
  for (const { message } of [...result.blockers, ...result.warnings]) {
    if (/\bgrant (?!.* on the cluster)/.test(message)) assertMatch(message, /by name.*lock out/);
  }
  return result;
}

const about = (findings: readonly Finding[], subject: string): string =>
  findings.filter(({ resource }) => resource === subject).map(({ message }) => message).join("\n");

/** Each step keeps the ACLs of the earlier ones. */
const STEPS: Record<string, (pair: MirrorPair) => Promise<void>> = {
  async "a source without ACLs needs no grant, and only stricter settings are named"(pair) {
    const { blockers, warnings } = await check(pair);
    assertEquals([blockers, warnings.filter(({ message }) => /\bgrant /.test(message))], [[], []]);
    const text = about(warnings, "brokers");
    assertMatch(text, /transaction\.max\.timeout\.ms is 3600000 at the source, but 900000/);
    assertMatch(text, /group\.min\.session\.timeout\.ms is 100 /);
    assertMatch(text, /allow\.everyone\.if\.no\.acl\.found.*super\.users/);
    assert(!text.includes("offsets.retention.minutes"), text);
  },

  async "topics that an ACL hides are reported if they are selected"(pair) {
    await add(pair.source, { name: "pay", pattern: "PREFIXED" }, {
      name: "pay",
      user: "ANONYMOUS",
    });
    for (const options of [[], ["--include", "orders|payr.*"], ["--include", "orders|p.*"]]) {
      assertMatch(about((await check(pair, ...options)).warnings, "topics"), /hides.* pay\*/);
    }
    assertEquals(about((await check(pair, "--include", "orders.*")).warnings, "topics"), "");
  },

  async "a denied group is a blocker only if --include-groups selects it"(pair) {
    await add(pair.source, { type: "GROUP", name: "other\nteam" });
    const { blockers, warnings } = await check(pair);
    assertEquals(blockers, []);
    assertMatch(about(warnings, "groups"), /other\nteam/);
    const included = await check(pair, "--include-groups", "(?s)other.*");
    assertMatch(about(included.blockers, "groups"), /other\nteam/);
    assertEquals(about((await check(pair, "--include-groups", "ours")).warnings, "groups"), "");
  },

  async "a filter that matches nothing is reported"(pair) {
    const { warnings } = await check(pair, "--include-groups=a,b", "--exclude-principals=c");
    assertMatch(about(warnings, "groups"), /--include-groups 'a,b' matches no/);
    assertMatch(about(warnings, "acls"), /--exclude-principals 'c' matches no/);
  },

  async "each copied ACL that opens connectors is reported until its DENY exists"(pair) {
    const all = { type: "GROUP", operation: "ALL" } as const;
    await add(
      pair.source,
      { ...all, user: "a", name: "*" },
      { ...all, user: "b", name: "conn", pattern: "PREFIXED", operation: "ALTER_CONFIGS" },
      { ...all, user: "c", name: "connect-x", pattern: "PREFIXED" },
      { ...all, user: "c", name: "connect-x", permission: "DENY" },
      { ...all, user: "d", name: "connect-y" },
      { ...all, user: "d", name: "*", permission: "DENY", host: "10.0.0.1" },
      { ...all, user: "literal", name: "conn" },
      { ...all, user: "reader", name: "*", operation: "READ" },
      { ...all, user: "denied", name: "*" },
      { ...all, user: "denied", name: "c", pattern: "PREFIXED", permission: "DENY" },
    );
    const remedies = async (...options: string[]) =>
      about((await check(pair, ...options)).warnings, "connectors").match(/acl add .*--deny/g) ??
        [];
    const commands = (await remedies()).toSorted();
    assertEquals(commands, [
      "acl add 'User:a' alter-configs --group connect- --prefix --deny",
      "acl add 'User:b' alter-configs --group connect- --prefix --deny",
      "acl add 'User:c' alter-configs --group connect-x --prefix --deny",
      "acl add 'User:d' alter-configs --group connect-y --deny",
    ]);
    assertEquals(await remedies("--include-principals", "a"), [commands[0]]);
    for (const each of commands) await pair.mirror.succeed(...each.replaceAll("'", "").split(" "));
    assertEquals(await remedies(), []);
  },

  async "an ACL whose principal type matches no user is reported"(pair) {
    const acl = createAcl("", { name: "typed", permission: "DENY" });
    const principals = ["Group:payments", "user:alice", "ApiKey:ci"];
    await storeAcls(
      pair.source.node.broker,
      principals.map((principal) => ({ ...acl, principal })),
    );
    // A DENY for a group may restrict an included user at the source.
    for (const options of [[], ["--include-principals", "a"]]) {
      const text = about((await check(pair, ...options)).warnings, "acls");
      assertMatch(text, /"Group".*DENY denies nothing.*DENY Group:payments READ/);
      assertMatch(text, /"user".*DENY user:alice READ/);
      assert(!text.includes("ApiKey:ci"), text);
    }
  },

  async "a line break in a name is escaped"({ source, mirror }) {
    for (const command of ["check", "start"]) {
      const { out, err } = await mirror.run("mirror", command, "--source", source.address);
      assertMatch(out + err, /other\\nteam/);
    }
  },

  async "only the copy of ACLs needs a permission on the cluster"(pair) {
    await add(pair.source, { type: "GROUP", name: "ours", user: "ANONYMOUS" });
    await add(pair.source, { type: "CLUSTER", name: "kafka-cluster", operation: "ALL" });
    assertMatch(about((await check(pair)).blockers, "source"), /--without-acls/);
    const { blockers, warnings } = await check(pair, "--without-acls");
    assertEquals(blockers, []);
    assertMatch(about(warnings, "groups"), /hides/);
    assertMatch(about(warnings, "topics"), /hide/);
    assertMatch(about(warnings, "brokers"), /offsets\.retention\.minutes=10080/);
    const named = await check(pair, "--without-acls", "--include-groups", "ours|hidden");
    assertMatch(about(named.blockers, "groups"), /offsets of hidden\b/);
    await pair.startMirror("--without-acls", "--include-groups", "ours");
    assertEquals((await readMirrorSettings(pair.mirror.client))?.includeGroups, "ours");
  },
};

Deno.test("mirror check: scope", async (t) => {
  await using pair = await MirrorPair.start({
    source: {
      ...OPEN,
      "transaction.max.timeout.ms": "3600000",
      "group.min.session.timeout.ms": "100",
      "offsets.retention.minutes": "60",
    },
    mirror: OPEN,
  });
  const { client } = pair.source;
  for (const topic of ["orders", "payroll"]) await addTopic(client, topic);
  for (const group of ["ours", "other\nteam"]) {
    await commitOffsets(client, group, [{ topic: "orders", partition: 0, offset: 0 }]);
  }
  for (const [name, run] of Object.entries(STEPS)) await t.step(name, () => run(pair));
});

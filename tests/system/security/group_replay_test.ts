/** A share group's dead-letter replay has only the permissions of its caller. */
import { alterShareOffsets } from "../../../client/admin/share_groups.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { type AclDraft, createAcl } from "../../../security/testing/acls.ts";
import { deadLetter, job, QUICK_GROUPS, readAll } from "../../support/group_fixtures.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";
import { HttpNode } from "../masking/http_node.ts";

const source = (offset: number) => ({ group: "workers", topic: "jobs", partition: 0, offset });

Deno.test("group replay: a missing ACL stops it without passing the dead letter", async () => {
  await using fixture = await HttpNode.start({
    ...QUICK_GROUPS,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  });
  using client = fixture.node.broker.serviceHost.internalClient("test");
  await addTopic(client, "jobs");
  await addTopic(client, "dlq.jobs");
  await produceRecords(client, "jobs", [job(0), job(1)], 0);
  await produceRecords(client, "dlq.jobs", [deadLetter(source(0)), deadLetter(source(1))], 0);
  await alterShareOffsets(client, "workers", [{ topic: "jobs", partition: 0, offset: 2 }]);
  const replayWith = async (draft: AclDraft) => {
    const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", draft);
    const creations = [{ ...acl, resourcePatternType, principal: "ApiKey:write" }];
    assertEquals((await client.request(CreateAcls, { creations })).results[0].errorCode, 0);
    const body = { topic: "dlq.jobs" };
    return JSON.parse((await fixture.call("POST", "/api/v1/groups/workers/replay", body)).text);
  };

  const withoutGroup = await replayWith({ name: "dlq.jobs" });
  assertMatch(withoutGroup.error.message, /replay position in group workers.takhin-replay/);
  const withoutDescribe = await replayWith({ type: "GROUP", name: "workers.takhin-replay" });
  assertMatch(withoutDescribe.error.message, /topics of group workers, which requires DESCRIBE/);
  const withoutWrite = await replayWith({ type: "GROUP", name: "workers", operation: "DESCRIBE" });
  assertEquals([withoutWrite.blockedPartitions, withoutWrite.next], [[0], null]);
  const withoutRead = await replayWith({ name: "jobs", operation: "WRITE" });
  assertMatch(withoutRead.problems[0].message, /Offset 0 of jobs-0 cannot be read/);
  assertEquals(await readAll(client, "jobs", 2), []);
  assertEquals((await replayWith({ name: "jobs" })).refused, 0);
  assertEquals(await readAll(client, "jobs", 2), ["job-0 trace=0", "job-1 trace=1"]);
});

Deno.test("dead-letter replay: a source record is never written to another topic", async () => {
  await using fixture = await HttpNode.start({ "takhin.mask.fields": "secret:card" });
  using client = fixture.node.broker.serviceHost.internalClient("test");
  await fixture.createTopics("jobs", "secret", "dlq.jobs", "scratch");
  await produceRecords(client, "jobs", [job(0)], 0);
  await produceRecords(client, "dlq.jobs", [
    deadLetter(source(0)),
    deadLetter({ ...source(0), topic: "secret" }, '{"card":"4111"}'),
  ], 0);
  const path = "/api/v1/topics/dlq.jobs";
  assertMatch((await fixture.call("GET", `${path}/records`)).text, /card\\":\\"\*\*\*/);
  const { problems } = JSON.parse(
    (await fixture.call("POST", `${path}/resend`, { to: "scratch" })).text,
  );
  assertMatch(problems[0].message, /only be replayed to its original topic/);
  assertMatch(problems[1].message, /does not mask the same fields/);
  assertEquals(await readAll(client, "scratch", 0), []);
});

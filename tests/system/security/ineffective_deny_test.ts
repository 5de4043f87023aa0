/** Every interface rejects a DENY that would deny nothing. */
import { run } from "../../../cli/testing/run.ts";
import { createAcls, describeAcls } from "../../../client/admin/acls.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../../config/broker/authorizer.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { createAcl } from "../../../security/testing/acls.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { bearer, Credentials } from "../../support/credentials.ts";
import { MirrorPair } from "../../support/mirror/mirror_pair.ts";
import { storeAcls } from "../../support/secured_broker.ts";
import { TestBroker } from "../../support/test_broker.ts";

const REJECTION = "The DENY has no effect";

const CASES = [
  { principal: "user:bob", host: "*" },
  { principal: "User:bob", host: "localhost" },
  { principal: "User:admin", host: "*" },
];

Deno.test("a DENY that cannot match is rejected over Kafka, the CLI, the admin API and the REST proxy", async () => {
  await using node = await TestBroker.start(
    { [AUTHORIZER_KEY]: AUTHORIZER, "super.users": "User:ANONYMOUS;User:admin" },
    { httpAddress: "127.0.0.1:0", mounts: HTTP_SERVICES },
  );
  const { httpUrl, clusterId, bootstrapServers } = node.broker;
  using credentials = new Credentials(node.broker);
  const headers = {
    ...bearer(await credentials.createKey("k")),
    "content-type": "application/json",
  };
  const post = async (path: string, body: object): Promise<void> => {
    const response = await fetch(httpUrl + path, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    assertStringIncludes(await response.text(), REJECTION);
    assertEquals(response.ok, false, path);
  };

  for (const { principal, host } of CASES) {
    const acl = { ...createAcl("", { permission: "DENY" }), principal, host };
    await assertRejects(() => createAcls(credentials.client, [acl]), KafkaError, REJECTION);

    const flags = ["--deny", "--topic=t", `--host=${host}`, `-b${bootstrapServers}`];
    const { code, err } = await run("acl", "add", principal, "read", ...flags);
    assertEquals(code, 1);
    assertStringIncludes(err, REJECTION);

    const resource = { resourceType: "topic", resourceName: "t", patternType: "literal" };
    const create = [{ ...resource, principal, host, operation: "read", permission: "deny" }];
    for (const query of ["", "?dryRun=true"]) await post(`/api/v1/acls${query}`, { create });

    await post(`/proxy/v3/clusters/${clusterId}/acls`, {
      ...{ resource_type: "TOPIC", resource_name: "t", pattern_type: "LITERAL" },
      ...{ principal, host, operation: "READ", permission: "DENY" },
    });
  }
  const ofKey = { ...createAcl("", { permission: "DENY" }), principal: "ApiKey:k" };
  await assertRejects(
    () => createAcls(credentials.client, [ofKey]),
    KafkaError,
    "acts as User:admin",
  );
  assertEquals(await describeAcls(credentials.client), []);
});

Deno.test("a stored DENY that cannot match stops neither a node nor a mirror, and can be removed", async () => {
  const configs = { [AUTHORIZER_KEY]: AUTHORIZER, "super.users": "User:ANONYMOUS" };
  await using pair = await MirrorPair.start({ source: configs, mirror: configs });
  const { source, mirror } = pair;
  await source.succeed("topic", "create", "t");
  const stored = { ...createAcl("", { user: "bob", permission: "DENY" }), host: "localhost" };
  await storeAcls(source.node.broker, [stored]);
  await source.restart();
  await pair.startMirror();
  await pair.caughtUp();
  assertStringIncludes((await mirror.run("acl", "list")).err, REJECTION);

  // Repeating a mirrored ACL takes it over, after which it can be removed.
  const args = ["bob", "read", "--deny", "--topic=t", "--host=localhost"];
  assertEquals(await mirror.succeed("acl", "add", ...args), "Added 1 ACL.\n");
  assertEquals(await mirror.succeed("acl", "remove", ...args), "Removed 1 ACL.\n");
  assertStringIncludes(
    (await mirror.run("acl", "add", ...args)).err,
    `INVALID_REQUEST: ${REJECTION}`,
  );
});

import { pathToFileURL } from "node:url";
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import type { CheckResult } from "../../../client/mirror/check/check_mirror.ts";
import { openSource, WrongClusterError } from "../../../client/mirror/source_client.ts";
import { encodeCredentials } from "../../../client/mirror/source_credentials.ts";
import { readMirrorSettings, readMirrorTopics } from "../../../client/mirror/state.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { testdataPath } from "../../../lib/testing/testdata.ts";
import { createAcls } from "../../../client/admin/acls.ts";
import {
  AclOperation,
  type OperationName,
  PatternType,
  PermissionType,
  ResourceType,
  type ResourceTypeName,
} from "../../../security/acl.ts";
import { MirrorPair, PairNode } from "../../support/mirror/mirror_pair.ts";
import { SECURED } from "../../support/secured_broker.ts";
import { TestBroker } from "../../support/test_broker.ts";

/** Returns the resources of the blockers. */
async function blockers(mirror: PairNode, ...options: string[]): Promise<string[]> {
  const { code, out } = await mirror.run("mirror", "check", "--json", ...options);
  const { blockers }: CheckResult = JSON.parse(out);
  assertEquals(code, blockers.length > 0 ? 1 : 0);
  return blockers.map(({ resource }) => resource);
}

function propertiesFile(properties: Record<string, string>): Disposable & { path: string } {
  const path = Deno.makeTempFileSync({ suffix: ".properties" });
  Deno.writeTextFileSync(
    path,
    Object.entries(properties).map((entry) => entry.join("=")).join("\n"),
  );
  return { path, [Symbol.dispose]: () => Deno.removeSync(path) };
}

Deno.test("mirror start: a blocker changes nothing, and stop requires that no mirror topic remains", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  for (const name of ["orders", "used"]) await createTopicIfMissing(source.client, name, {});
  await createTopicIfMissing(mirror.client, "used", {});
  assertEquals(await blockers(mirror, "--source", mirror.address), ["source"]);
  assertEquals(await blockers(mirror, "--source", source.address), ["used"]);
  assertEquals((await mirror.run("mirror", "start", "--source", source.address)).code, 1);
  assertEquals(
    (await mirror.run("mirror", "start", "--source", source.address, "--include", "(")).code,
    2,
  );
  assertEquals(await readMirrorSettings(mirror.client), null);
  await pair.startMirror("--include", "orders|absent");
  assertEquals([...(await readMirrorTopics(mirror.client)).keys()], ["orders"]);
  assertEquals((await source.client.metadata(null)).topics.map(({ name }) => name).sort(), [
    "orders",
    "used",
  ]);
  using other = openSource({ source: source.address, sourceClusterId: "other", credentials: null });
  await assertRejects(() => other.metadata([]), WrongClusterError);
  await source.stop();
  assertEquals(await blockers(mirror, "--source", source.address), ["source"]);
  assertEquals((await mirror.run("mirror", "stop")).code, 1);
  await mirror.succeed("topic", "delete", "orders");
  await mirror.succeed("mirror", "stop");
  assertEquals(await readMirrorSettings(mirror.client), null);
});

Deno.test("mirror check: each missing permission is a blocker, and brokers connect with the inlined truststore", async () => {
  await using node = await TestBroker.start({
    "listeners": "SASL_SSL://localhost:0",
    "inter.broker.listener.name": "SASL_SSL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "initial.users": "admin:pw;alice:pw",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": testdataPath("tls/server.pem"),
    "authorizer.class.name": SECURED["authorizer.class.name"],
    "super.users": "User:admin",
  });
  await using mirror = await PairNode.start();
  const source = `localhost:${node.port}`;
  const credentials = encodeCredentials({
    tls: {
      authorities: Deno.readTextFileSync(testdataPath("tls/ca.crt")),
      identity: null,
      checksHost: true,
    },
    sasl: { mechanism: "SCRAM-SHA-512", user: "admin", password: "pw" },
  });
  using admin = openSource({ source, sourceClusterId: null, credentials });
  await createTopicIfMissing(admin, "t", {});
  using file = propertiesFile({
    "security.protocol": "SASL_SSL",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.jaas.config": 'ScramLoginModule required username="alice" password="pw";',
    "ssl.truststore.location": testdataPath("tls/ca.crt"),
  });
  const options = ["--source", source, "--source-config", file.path];
  assertEquals(await blockers(mirror, ...options), ["topics", "source"]);
  const grants: [ResourceTypeName, string, OperationName, string[]][] = [
    ["TOPIC", "t", "DESCRIBE", ["t", "t", "source"]],
    ["TOPIC", "t", "DESCRIBE_CONFIGS", ["t", "source"]],
    ["TOPIC", "t", "READ", ["source"]],
    ["CLUSTER", "kafka-cluster", "DESCRIBE", ["acls"]],
  ];
  for (const [type, resourceName, operation, remaining] of grants) {
    await createAcls(admin, [{
      resourceType: ResourceType[type],
      resourceName,
      patternType: PatternType.LITERAL,
      principal: "User:alice",
      host: "*",
      operation: AclOperation[operation],
      permissionType: PermissionType.ALLOW,
    }]);
    assertEquals(await blockers(mirror, ...options), remaining);
  }
  await mirror.succeed("mirror", "start", ...options, "--without-acls");
  assertEquals([...(await readMirrorTopics(mirror.client)).keys()], ["t"]);
});

Deno.test("mirror: credentials that need the files of a broker are rejected", async () => {
  await using mirror = await PairNode.start();
  const tokenFile = {
    "sasl.oauthbearer.token.endpoint.url": pathToFileURL(testdataPath("tls/ca.crt")).href,
  };
  for (const mechanism of ["GSSAPI", "AWS_MSK_IAM", "OAUTHBEARER"]) {
    using file = propertiesFile({
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": mechanism,
      "sasl.jaas.config": "OAuthBearerLoginModule required;",
      ...tokenFile,
    });
    const { code, err } = await mirror.run(
      "mirror",
      "check",
      "--source",
      mirror.address,
      "--source-config",
      file.path,
    );
    assert(code === 2 && /a mirror cannot use|read no files/.test(err), err);
  }
  const rejected = [
    [encodeCredentials({ oauth: { properties: tokenFile, jaasOptions: {} } }), "read no files"],
    [encodeCredentials({ sasl: { mechanism: "GSSAPI", user: "", password: "" } }), "are invalid"],
    ["{secret", "are invalid"],
  ];
  for (const [credentials, message] of rejected) {
    using client = openSource({ source: mirror.address, sourceClusterId: null, credentials });
    await assertRejects(() => client.metadata([]), Error, message);
  }
});

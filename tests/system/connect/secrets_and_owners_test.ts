/** Connect widens no permission, and a connector does not outlive its owner's credential. */
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { sharedConnectState } from "../../../services/connect/core/connect_state.ts";
import { ConnectApi, POLL } from "../../support/connect/connect_api.ts";
import { FAST_START, fileSink, waitForLines } from "../../support/connect/connect_node.ts";
import {
  type AuthHeaders,
  basic,
  bearer,
  Credentials,
  plainJaas,
} from "../../support/credentials.ts";
import { produceBatch } from "../../support/wire_records.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { createTopic } from "../../support/test_broker.ts";

const SECRET = "canary-0123456789";
const JAAS_KEY = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
const REVOKED = ["scram", "key", "plain", "legacy", "orphan"];

interface Fixture {
  readonly secured: SecuredBroker;
  readonly files: TemporaryDirectory;
  api(user: string | AuthHeaders, base?: string): ConnectApi;
}

async function produce({ admin }: SecuredBroker, topic: string, text: string): Promise<void> {
  const record = { key: null, value: new TextEncoder().encode(text), timestamp: Date.now() };
  const { errorCode } = await produceBatch(admin, topic, buildBatch([record]), { version: 9 });
  assertEquals(errorCode, 0);
}

async function hidesValues({ secured, api }: Fixture): Promise<void> {
  const config = {
    "connector.class": "io.aiven.kafka.connect.http.HttpSinkConnector",
    "topics": "lines",
    "http.url": `${secured.node.broker.httpUrl}/${SECRET}`,
    "http.authorization.type": "static",
    "http.headers.authorization": `Bearer ${SECRET}`,
    "note": SECRET,
  };
  await api("admin").call("POST", "/connectors", {
    name: "http",
    config,
    initial_state: "STOPPED",
  });
  for (const operation of ["DESCRIBE", "DESCRIBE_CONFIGS"] as const) {
    await secured.allow({ user: "bob", type: "GROUP", name: "connect-http", operation });
  }
  const paths = ["?expand=info", "/http", "/http/config"].map((path) =>
    `/connect/connectors${path}`
  );
  for (const path of [...paths, "/api/v1/connectors/http/config"]) {
    assertStringIncludes(JSON.stringify(await api("admin", "").call("GET", path)), SECRET);
    const text = JSON.stringify(await api("bob", "").call("GET", path));
    assert(!text.includes(SECRET) && text.includes('"topics":"lines"'), text);
  }
  const { status } = await api("admin").send("PATCH", "/connectors/http/config", {
    note: "[hidden]",
  });
  assertEquals(status, 400);
}

async function ignoresDefaultRule({ api, files }: Fixture): Promise<void> {
  const config = { ...fileSink(files.join("out"), "lines"), name: "new" };
  const responses = [
    await api("bob").send("PUT", "/connector-plugins/FileStreamSink/config/validate", config),
    await api("bob").send("PUT", "/connectors/new/config", config),
    await api("bob").send("GET", "/connectors/new"),
    await api("bob").send("DELETE", "/connectors/new"),
  ];
  assertEquals(responses.map(({ status }) => status), [403, 403, 403, 403]);
}

async function auditsValidation({ api, files }: Fixture): Promise<void> {
  await Deno.writeTextFile(files.join("large"), "x".repeat(600_000));
  const variable = `\${dir:${files.path}:large}`;
  const config = {
    ...fileSink(files.join("out"), "lines"),
    name: "large",
    a: variable,
    b: variable,
  };
  const report = await api("admin").call(
    "PUT",
    "/connector-plugins/FileStreamSink/config/validate",
    config,
  );
  assertStringIncludes(JSON.stringify(report), "may resolve to at most");
  await waitForLines(files.join("audit"), (lines) => lines.some((line) => line.includes(variable)));
}

async function requiresExemption({ secured, api, files }: Fixture): Promise<void> {
  const named = fileSink(files.join("unmasked"), "orders");
  for (const config of [named, { ...named, "topics": "", "topics.regex": ".*ders" }]) {
    const { status, body } = await api("admin").send("PUT", "/connectors/masked/config", config);
    assertEquals(status, 400);
    assertStringIncludes(JSON.stringify(body), "add masked to takhin.mask.exempt.connectors");
  }
  await produce(secured, "orders", '{"email":"a"}');
  await api("admin").put("exempt-1", named);
  assertEquals(await waitForLines(named.file, (lines) => lines.length > 0), ['{"email":"a"}']);
  await api("admin").delete("exempt-1");
}

/** Copies a connector as an earlier version would have stored it, and waits until it has a credential. */
async function storeLegacy({ secured, files }: Fixture, name: string, user: string): Promise<void> {
  const state = sharedConnectState(secured.node.broker.serviceHost);
  const owner = { principal: { type: "User", name: user }, host: "127.0.0.1" };
  const config = { ...fileSink(files.join(name), "lines"), name };
  await state.configs.change(
    name,
    (all) => ({ ...all.get("scram")!, name, id: name, owner, config }),
  );
  await waitFor(
    async () => (await state.connectors()).get(name)?.owner.credential,
    "a credential",
    POLL,
  );
}

async function requireRevoked({ api }: Fixture): Promise<void> {
  for (const name of REVOKED) {
    const { trace } = await api("admin").waitForTask(name, "FAILED");
    assertStringIncludes(trace!, "is no longer valid");
  }
}

async function stopsOnRevocation(fixture: Fixture): Promise<void> {
  const { secured, api, files } = fixture;
  using credentials = new Credentials(secured.node.broker);
  await secured.allow({
    user: "*",
    type: "GROUP",
    name: "connect-",
    pattern: "PREFIXED",
    operation: "ALL",
  });
  await credentials.setScram("carol", "carol-secret");
  const owners = {
    scram: "carol",
    plain: "alice",
    key: bearer(await credentials.createKey("key")),
  };
  const sink = (name: string) => fileSink(files.join(name), "lines");
  await Promise.all(
    Object.entries(owners).map(([name, owner]) => api(owner).put(name, sink(name))),
  );
  await storeLegacy(fixture, "legacy", "carol");
  await storeLegacy(fixture, "orphan", "dave");
  await produce(secured, "lines", "before");
  const running = [...Object.keys(owners), "legacy"];
  for (const name of running) await waitForLines(files.join(name), (lines) => lines.length > 0);

  await credentials.setScram("carol", null);
  await credentials.revokeKey("key");
  await credentials.setConfig(JAAS_KEY, plainJaas({ admin: "admin-secret" }));
  await produce(secured, "lines", "after");
  await requireRevoked(fixture);
  for (const name of running) assertEquals(await Deno.readTextFile(files.join(name)), "before\n");

  for (const user of ["carol", "dave"]) await credentials.setScram(user, "new-secret");
  await credentials.createKey("key");
  await credentials.setConfig(JAAS_KEY, plainJaas({ admin: "admin-secret", alice: "new-secret" }));
}

async function staysStopped(fixture: Fixture): Promise<void> {
  const { secured, api, files } = fixture;
  await secured.node.restart();
  for (const name of REVOKED) {
    await api("admin").call("POST", `/connectors/${name}/tasks/0/restart`);
  }
  await requireRevoked(fixture);
  await api(basic("carol", "new-secret")).call("PATCH", "/connectors/scram/config", {});
  await waitForLines(files.join("scram"), (lines) => lines.includes("after"));
}

Deno.test("connect secrets and owners", async (t) => {
  await using files = await TemporaryDirectory.create();
  await using secured = await SecuredBroker.start({
    ...FAST_START,
    "allow.everyone.if.no.acl.found": "true",
    "takhin.http.address": "127.0.0.1:0",
    "takhin.audit.log": files.join("audit"),
    "takhin.connect.file.dirs": files.path,
    "takhin.connect.secret.dirs": files.path,
    "takhin.mask.fields": "ord*:email",
    "takhin.mask.exempt.connectors": "exempt-*",
  }, { mounts: HTTP_SERVICES });
  const api: Fixture["api"] = (user, base = "/connect") =>
    new ConnectApi(
      secured.node.broker.httpUrl + base,
      typeof user === "string" ? basic(user, `${user}-secret`) : user,
    );
  for (const topic of ["lines", "orders"]) await createTopic(secured.admin, topic);
  const steps = {
    "DescribeConfigs reveals no secret": hidesValues,
    "allow.everyone.if.no.acl.found grants nothing on connectors": ignoresDefaultRule,
    "a validation that resolves secrets is limited and audited": auditsValidation,
    "a sink on a masked topic is rejected unless it is exempt": requiresExemption,
    "removing a user or an API key stops its connectors": stopsOnRevocation,
    "after a restart with recreated owners, only a config write revives a connector": staysStopped,
  };
  for (const [name, step] of Object.entries(steps)) {
    await t.step(name, () => step({ secured, files, api }));
  }
});

import { CONNECT_TOPICS } from "../../../../config/internal_topics.ts";
import { assert, assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { waitFor } from "../../../../lib/testing/wait.ts";
import { POLL } from "../../../../tests/support/connect/connect_api.ts";
import {
  appendLines,
  FAST_START,
  fileSink,
  fileSource,
} from "../../../../tests/support/connect/connect_node.ts";
import { basic } from "../../../../tests/support/credentials.ts";
import { SecuredBroker } from "../../../../tests/support/secured_broker.ts";
import { TemporaryDirectory } from "../../../../tests/support/temporary_directory.ts";
import { sharedConnectState } from "../../../connect/core/connect_state.ts";
import type { ConnectorDetails, ConnectorKey } from "../../api/connectors.ts";
import { CONSOLE } from "../../mount.ts";
import { ConsoleNode } from "../testing/console_node.ts";
import { CONNECTOR_OPERATIONS } from "./connectors.ts";

const SOURCE = "/connectors/team%2Flines";
const SINK = "/connectors/copy";

class Fixture {
  constructor(readonly api: ConsoleNode, readonly files: TemporaryDirectory) {}

  get source() {
    return { ...fileSource(this.files.join("in"), "lines"), note: "s3cret" };
  }

  /** Returns the body. Throws unless the request succeeds. */
  async call(method: string, path: string, body?: unknown) {
    const response = await this.api.request(method, path, body);
    assert(response.status < 300, JSON.stringify(response.body));
    return response.body;
  }

  async names(query: string): Promise<string[]> {
    const { items } = await this.call("GET", `/connectors?${query}`);
    return items.map(({ name }: { name: string }) => name);
  }

  waitFor(path: string, matches: (details: ConnectorDetails) => boolean) {
    const poll = async () => {
      const details: ConnectorDetails = await this.call("GET", path);
      return matches(details) ? details : null;
    };
    return waitFor(poll, `${path}: ${matches}`, POLL);
  }
}

async function validationCreatesNothing(fixture: Fixture): Promise<void> {
  assertEquals(await fixture.names(""), []);
  const { keys } = await fixture.call("GET", "/connector-plugins/FileStreamSource/keys");
  const key = (name: string) => (keys as ConnectorKey[]).find((each) => each.name === name);
  assertEquals([key("topic")?.isRequired, key("errors.tolerance")?.choices], [true, [
    "none",
    "all",
  ]]);
  assertEquals(key("offsets.storage.topic"), undefined);

  const transform = { "transforms": "r", "transforms.r.type": "RegexRouter" };
  const config = { ...fixture.source, ...transform, "name": "a", "tasks.max": "0" };
  const validated = await fixture.call("POST", "/connector-plugins/validate", { config });
  assertEquals(
    validated.problems.map(({ key }: { key: string }) => key),
    ["tasks.max", "transforms.r.regex", "transforms.r.replacement"],
  );
  assert(validated.keys.some(({ name }: ConnectorKey) => name === "transforms.r.regex"));

  const body = { name: "a", config: fixture.source };
  assertEquals(await fixture.call("POST", "/connectors?dryRun=true", body), {
    dryRun: true,
    warnings: [],
  });
  const topics = [...fixture.api.node.broker.serviceHost.topics.values()].map(({ name }) => name);
  assertEquals(CONNECT_TOPICS.filter((name) => topics.includes(name)), []);
}

async function tasksAreDescribed(fixture: Fixture): Promise<void> {
  await appendLines(fixture.files.join("in"), "one", "two", "three");
  await fixture.call("POST", "/connectors", { name: "team/lines", config: fixture.source });
  const source = await fixture.waitFor(
    SOURCE,
    ({ tasks: [task], topics }) => task.counters?.recordsWritten === 3 && topics!.length > 0,
  );
  assertEquals([source.taskStates, source.topics, source.problem], [
    [{ state: "RUNNING", tasks: 1 }],
    ["lines"],
    null,
  ]);

  const config = {
    ...fileSink(fixture.files.join("out"), "lines"),
    "value.converter": "JsonConverter",
  };
  await fixture.call("POST", "/connectors", { name: "copy", config });
  const failed = await fixture.waitFor(
    SINK,
    ({ tasks }) => tasks[0].failureKind !== null && tasks[0].state === "FAILED",
  );
  assertEquals([failed.problem?.code, failed.tasks[0].failureKind], ["failed", "data"]);
  assertMatch(failed.problem!.error!, /^DataError/);
  for (const path of ["/connectors", SINK]) {
    const viewed = JSON.stringify((await fixture.api.request("GET", path, undefined, "view")).body);
    assertEquals([viewed.includes('"failed"'), viewed.includes("DataError")], [true, false], path);
  }
  assertEquals(await fixture.names("problems=true"), ["copy"]);
  assertEquals(await fixture.names("q=streamsource"), ["team/lines"]);
  assertEquals(await fixture.names("sort=state&order=asc"), ["team/lines", "copy"]);

  // One of the two tasks gets no partition.
  const tolerant = {
    "tasks.max": "2",
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": "bad",
  };
  await fixture.call("PATCH", `${SINK}/config`, { config: tolerant });
  const sink = await fixture.waitFor(
    SINK,
    ({ tasks }) =>
      tasks.some(({ counters }) => counters?.deadLetters === 3) &&
      tasks.every(({ lagRecords }) => lagRecords === 0),
  );
  assertEquals([sink.deadLetterTopic, sink.groupId], ["bad", "connect-copy"]);
}

async function viewerSeesNoConfig({ api }: Fixture): Promise<void> {
  for (const path of ["/connectors", SOURCE, `${SOURCE}/offsets`]) {
    const { status, body } = await api.request("GET", path, undefined, "view");
    assertEquals([status, JSON.stringify(body).includes("s3cret")], [200, false], path);
  }
  const { body } = await api.request("GET", SOURCE, undefined, "write");
  assertEquals([body.canReadConfig, body.canAlter], [false, false]);
  assertEquals((await api.request("GET", `${SOURCE}/config`, undefined, "write")).status, 403);
  assertEquals((await api.request("GET", `${SOURCE}/config`)).body.config.note, "s3cret");
}

async function offsetsChangeOnlyWhenStopped(fixture: Fixture): Promise<void> {
  const path = `${SOURCE}/offsets`;
  const before = await fixture.call("GET", path);
  const { partition } = before.offsets[0];
  const altered = { offsets: [{ partition, offset: '{"lsn":9007199254740993,"position":4}' }] };
  const running = await fixture.api.request("PATCH", `${path}?dryRun=true`, altered);
  assertEquals(running.status, 409);
  assertMatch(running.body.error.message, /STOPPED/);

  await fixture.call("PUT", `${SOURCE}/state`, { state: "STOPPED" });
  const invalid = await fixture.api.request("PATCH", path, {
    offsets: [{ partition, offset: "{" }],
  });
  assertEquals([invalid.status, invalid.body.error.field], [400, "offsets.0.offset"]);
  await fixture.call("DELETE", `${path}?dryRun=true`);
  assertEquals(await fixture.call("GET", path), before);
  await fixture.call("PATCH", path, altered);
  assertEquals(await fixture.call("GET", path), altered);
}

async function dryRunsChangeNothing(fixture: Fixture): Promise<void> {
  await fixture.call("PUT", `${SINK}/state`, { state: "STOPPED" });
  await fixture.waitFor(SINK, ({ tasks }) => tasks.length === 0);
  const read = async () => [
    (await fixture.call("GET", SINK)).targetState,
    await fixture.call("GET", `${SINK}/config`),
    await fixture.call("GET", `${SINK}/offsets`),
  ];
  const before = await read();
  assertEquals(before[2].offsets.length, 1);
  await fixture.call("PATCH", `${SINK}/config?dryRun=true`, { config: { "tasks.max": "3" } });
  await fixture.call("PUT", `${SINK}/state?dryRun=true`, { state: "RUNNING" });
  await fixture.call("DELETE", `${SINK}/offsets?dryRun=true`);
  await fixture.call("DELETE", `${SINK}?dryRun=true`);
  assertEquals(await read(), before);
}

async function stoppedSinkHasLag(fixture: Fixture): Promise<void> {
  const { offsets: [{ partition }] } = await fixture.call("GET", `${SINK}/offsets`);
  await fixture.call("PATCH", `${SINK}/offsets`, {
    offsets: [{ partition, offset: '{"kafka_offset":1}' }],
  });
  // Two records and their transaction's marker remain.
  await fixture.waitFor(SINK, ({ lagRecords }) => lagRecords === 3);
  await fixture.call("DELETE", SINK);
  const { status, body } = await fixture.api.request("GET", SINK);
  assertEquals([status, body.error.name], [404, "RESOURCE_NOT_FOUND"]);
}

async function laterVersionIsUnknown(fixture: Fixture): Promise<void> {
  const { configs } = sharedConnectState(fixture.api.node.broker.serviceHost);
  await configs.change("later", (all) => ({ ...all.get("team/lines")!, version: 2 }));
  const { items: [row] } = await fixture.call("GET", "/connectors?q=later&problems=true");
  assertEquals([row.type, row.targetState, row.lagRecords], ["unknown", "UNKNOWN", null]);
  assertMatch(row.problem.error, /format version 2/);
  assertEquals((await fixture.call("GET", "/connectors/later")).problem, row.problem);
  await fixture.call("DELETE", "/connectors/later");
  assertEquals(await fixture.names("q=later"), []);
}

Deno.test("connector routes", async (t) => {
  await using files = await TemporaryDirectory.create();
  await using api = await ConsoleNode.start({
    ...FAST_START,
    "takhin.connect.file.dirs": files.path,
  });
  const steps = {
    "listing, validation and a dry run create no topics": validationCreatesNothing,
    "tasks have their state, counters, lag and failure": tasksAreDescribed,
    "only the admin role can read a config": viewerSeesNoConfig,
    "offsets change only if the connector is stopped, and stay exact": offsetsChangeOnlyWhenStopped,
    "dry runs change nothing": dryRunsChangeNothing,
    "a stopped sink has the lag of its group until it is deleted": stoppedSinkHasLag,
    "a config of a later release is shown as unknown, and can be deleted": laterVersionIsUnknown,
  };
  const fixture = new Fixture(api, files);
  for (const [name, step] of Object.entries(steps)) await t.step(name, () => step(fixture));
});

Deno.test("connector routes: ACLs hide a connector, and Describe reveals only its status", async () => {
  await using files = await TemporaryDirectory.create();
  await using broker = await SecuredBroker.start(
    { ...FAST_START, "takhin.connect.file.dirs": files.path },
    { httpAddress: "127.0.0.1:0", mounts: [{ ...CONSOLE, http2: undefined }] },
  );
  const send = async (user: string, method: string, path: string, body?: unknown) => {
    const response = await fetch(`${broker.node.broker.httpUrl}/api/v1${path}`, {
      method,
      headers: { ...basic(user, `${user}-secret`), "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    return { status: response.status, body: await response.json() };
  };
  const config = {
    ...fileSink(files.join("out"), "t"),
    "name": "copy",
    "errors.deadletterqueue.topic.name": "bad",
  };
  const creation = { name: "copy", config, initialState: "STOPPED" };
  assertEquals((await send("admin", "POST", "/connectors", creation)).status, 201);

  const bodies: Record<string, unknown> = {
    "post /connectors": creation,
    "patch /connectors/{name}/config": { config },
    "put /connectors/{name}/state": { state: "PAUSED" },
    "post /connectors/{name}/restart": {},
    "post /connectors/{name}/snapshots": { tables: ["public.t"] },
    "patch /connectors/{name}/offsets": { offsets: [] },
    "post /connector-plugins/validate": { config },
  };
  const allowedRoutes = async () => {
    const allowed = [];
    for (const { method, path } of CONNECTOR_OPERATIONS) {
      const route = `${method} ${path}`;
      // These describe only plugins.
      if (route.startsWith("get /connector-plugins")) continue;
      const url = path.replace("{name}", "copy");
      const { status } = await send("alice", method.toUpperCase(), url, bodies[route]);
      if (status !== 403) allowed.push(route);
    }
    return allowed;
  };
  assertEquals(await allowedRoutes(), ["get /connectors"]);
  assertEquals((await send("alice", "GET", "/connectors")).body.items, []);

  await broker.allow({ type: "GROUP", name: "connect-copy", operation: "DESCRIBE" });
  const { body } = await waitFor(
    async () => {
      const response = await send("alice", "GET", SINK);
      return response.status === 200 ? response : null;
    },
    "the ACL to apply",
    POLL,
  );
  assertEquals([body.canReadConfig, body.canAlter, body.deadLetterTopic], [false, false, null]);
  assertEquals(await allowedRoutes(), [
    "get /connectors",
    "get /connectors/{name}",
    "get /connectors/{name}/offsets",
    "get /connectors/{name}/snapshots",
  ]);
});

/** Connect's topics stay closed to HTTP callers of any role, even without an authorizer. */
import {
  CONNECT_OFFSETS_TOPIC,
  CONNECT_STATUS_TOPIC,
  CONNECT_TOPICS,
} from "../../../config/internal_topics.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { appendLines, ConnectNode, fileSource } from "../../support/connect/connect_node.ts";

const DENIAL = "is internal to Kafka Connect";
const PROXY_TYPE = "application/vnd.kafka.v2+json";
const BINARY_TYPE = "application/vnd.kafka.binary.v2+json";

async function send(
  { httpUrl }: ConnectNode,
  method: string,
  path: string,
  body?: unknown,
  type = "application/json",
): Promise<string> {
  const init = { method, headers: { "content-type": type }, body: JSON.stringify(body) };
  return await (await fetch(httpUrl + path, init)).text();
}

async function consoleIsDenied(connect: ConnectNode): Promise<void> {
  for (const topic of CONNECT_TOPICS) {
    const path = `/api/v1/topics/${topic}`;
    const requests: [string, string, unknown?][] = [
      ["GET", `${path}/records`],
      ["GET", `${path}/records/0/0/value`],
      ["POST", `${path}/export`, {}],
      ["POST", `${path}/resend`, { to: "lines" }],
      ["POST", `${path}/records`, { records: [{ key: { data: "k" }, value: null }] }],
      ["POST", `${path}/import?format=jsonl`, { key: "k", value: "v" }],
      ["POST", "/api/v1/topics/lines/resend", { to: topic }],
      ["DELETE", `${path}/records`],
    ];
    for (const [method, url, body] of requests) {
      const text = await send(connect, method, url, body);
      const expected = method === "DELETE" ? "it is an internal topic" : DENIAL;
      assertStringIncludes(text, expected, `${method} ${url}: ${text}`);
    }
  }
}

async function proxyIsDenied(connect: ConnectNode): Promise<void> {
  const consumer = "/proxy/consumers/g/instances/c";
  const settings = { "name": "c", "auto.offset.reset": "earliest" };
  await send(connect, "POST", "/proxy/consumers/g", settings, PROXY_TYPE);
  for (const topic of CONNECT_TOPICS) {
    const partitions = [{ topic, partition: 0 }];
    await send(connect, "POST", `${consumer}/assignments`, { partitions }, PROXY_TYPE);
    assertStringIncludes(
      await send(connect, "GET", `${consumer}/records`, undefined, PROXY_TYPE),
      DENIAL,
    );
    const records = [{ key: "aw==", value: null }];
    assertStringIncludes(
      await send(connect, "POST", `/proxy/topics/${topic}`, { records }, BINARY_TYPE),
      DENIAL,
    );
  }
}

async function statusTopicIsRecreated(connect: ConnectNode): Promise<void> {
  const deleted = await send(connect, "DELETE", `/api/v1/topics/${CONNECT_STATUS_TOPIC}`);
  assert(!("error" in JSON.parse(deleted)), deleted);
  await connect.api.waitForTask("source", "RUNNING");
  await appendLines(connect.files.join("in"), "b");
  assertEquals(await connect.waitForValues("lines", 2), ["a", "b"]);
}

async function missingOffsetsAreExplained(connect: ConnectNode): Promise<void> {
  await send(connect, "DELETE", `/api/v1/topics/${CONNECT_OFFSETS_TOPIC}`);
  await connect.api.call("POST", "/connectors/source/tasks/0/restart");
  const { trace } = await connect.api.waitForTask("source", "FAILED");
  assertStringIncludes(trace!, `${CONNECT_OFFSETS_TOPIC} does not exist`);
}

Deno.test("connect internal topics", async (t) => {
  await using connect = await ConnectNode.start({ "takhin.internal.topics.protect": "false" });
  await appendLines(connect.files.join("in"), "a");
  await connect.api.put("source", fileSource("in", "lines"));
  await connect.waitForValues("lines", 1);

  await t.step("the console can neither read nor write them", () => consoleIsDenied(connect));
  await t.step("the REST proxy can neither read nor write them", () => proxyIsDenied(connect));
  await t.step("a config is not cached", async () => {
    const response = await fetch(`${connect.httpUrl}/connect/connectors/source/config`);
    await response.body?.cancel();
    assertEquals(response.headers.get("cache-control"), "no-store");
  });
  await t.step("a deleted status topic is created again", () => statusTopicIsRecreated(connect));
  await t.step(
    "a source fails if the offsets topic is missing",
    () => missingOffsetsAreExplained(connect),
  );
});

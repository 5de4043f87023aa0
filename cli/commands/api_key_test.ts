import { TestBroker } from "../../tests/support/test_broker.ts";
import { ClusterClient } from "../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import type { Api, Draft, Message } from "../../protocol/schema/schema.ts";
import { lines, run } from "../testing/run.ts";

Deno.test("api-key: creates, lists and revokes keys, and DescribeConfigs does not expose their hashes", async () => {
  await using node = await TestBroker.start();
  const keys = (...command: string[]) => run("api-key", ...command, "-b", `127.0.0.1:${node.port}`);
  const created = await keys("create", "ci", "--role", "write", "--principal", "User:alice");
  assertEquals(created.code, 0);
  assertMatch(created.out, /^takhin_ci_[0-9a-f]{48}\n$/);
  const again = await keys("create", "ci", "--role", "view");
  assertEquals([again.code, again.out, /already/.test(again.err)], [1, "", true]);
  await keys("create", "monitor", "--role", "view", "--expires", "30d");
  const [head, ci, monitor] = lines((await keys("list")).out);
  assertMatch(head, /^NAME +ROLE +PRINCIPAL +CREATED +EXPIRES$/);
  assertMatch(ci, /^ci +write +User:alice +\S+ +never$/);
  assertMatch(monitor, /^monitor +view +ApiKey:monitor +\S+ +\d{4}-\S+$/);
  const client = await node.connect();
  const { results } = await client.request(DescribeConfigs, 4, {
    resources: [{ resourceType: 4, resourceName: "", configurationKeys: null }],
    includeSynonyms: true,
  });
  assertEquals(/salt|hash/.test(JSON.stringify(results)), false);
  assertEquals((await keys("revoke", "ci")).code, 0);
  assertEquals((await keys("revoke", "ci")).code, 1);
  assertEquals(lines((await keys("list", "--json")).out).map((line) => JSON.parse(line).name), [
    "monitor",
  ]);
  await node.restart();
  assertEquals(lines((await keys("list", "--json")).out).length, 1);
});

Deno.test("api-key: rejects invalid arguments before connecting", async () => {
  for (
    const [problem, ...command] of [
      ["--role is required: view, read, write, admin", "create", "ci"],
      ['"boss" is not one of view', "create", "ci", "--role", "boss"],
      ['"a b" is not a valid API key name', "create", "a b", "--role", "view"],
      ["is in the past", "create", "ci", "--role", "view", "--expires", "2001-01-01"],
      ["User:NAME", "create", "ci", "--role", "view", "--principal", "alice"],
    ]
  ) {
    const { code, err } = await run("api-key", ...command);
    assertEquals([code, err.includes(problem)], [2, true], err);
  }
});

Deno.test("api-key: a key authenticates a command to a node that requires HTTP authentication", async () => {
  await using node = await TestBroker.start({
    "takhin.http.address": "127.0.0.1:0",
    "takhin.http.auth": "required",
    "connection.failed.authentication.delay.ms": "0",
  });
  const http = new URL(node.broker.httpUrl!).host;
  const rejected = await run("client", "list", "--http", http);
  assertEquals(
    [rejected.code, /401.*Authentication required/.test(rejected.err)],
    [1, true],
    rejected.err,
  );
  const path = await Deno.makeTempFile();
  const created = await run(
    "api-key",
    "create",
    "me",
    "--role",
    "view",
    "-b",
    `127.0.0.1:${node.port}`,
  );
  await Deno.writeTextFile(path, created.out);
  const { code, out } = await run("client", "list", "--http", http, "--api-key-file", path);
  await Deno.remove(path);
  assertEquals([code, /^CLIENT/.test(out)], [0, true]);
});

Deno.test("api-key: a key is revoked even if the broker's metadata does not have it yet", async () => {
  await using node = await TestBroker.start();
  const keys = (...command: string[]) => run("api-key", ...command, "-b", `127.0.0.1:${node.port}`);
  let staleResponses = 0;
  using patches = new DisposableStack();
  patches.defer(
    patchMethod(
      ClusterClient,
      "request",
      (original) =>
        async function (this: ClusterClient, api: Api, body: Draft<Message>) {
          if (api.key !== DescribeConfigs.key || staleResponses-- <= 0) {
            return await original.call(this, api, body);
          }
          return { results: [{ errorCode: 0, errorMessage: null, configs: [] }] };
        },
    )(),
  );
  for (const [stale, code] of [[2, 0], [Infinity, 1]]) {
    await keys("create", "ci", "--role", "view");
    staleResponses = stale;
    assertEquals((await keys("revoke", "ci")).code, code);
    staleResponses = 0;
    assertEquals((await keys("list")).out, "");
  }
});

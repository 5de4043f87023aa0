/** The console behind a proxy, with authentication, and across a broker restart. */
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { runProgram } from "../support/processes/takhin.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  createTopic,
  expectNoText,
  expectText,
  produce,
  type Scenarios,
} from "./steps.ts";

const PREFIX = "/tools/takhin";

/** A proxy that serves the console under a path prefix and blocks WebSockets. */
function proxyTo(fixture: ConsoleFixture): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const url = new URL(request.url);
    if (!url.pathname.startsWith(`${PREFIX}/`)) return new Response("elsewhere", { status: 404 });
    if (request.headers.has("upgrade")) return new Response(null, { status: 501 });
    const target = fixture.url + url.pathname.slice(PREFIX.length) + url.search;
    const { method, body } = request;
    const headers = new Headers(request.headers);
    // `fetch` decompresses responses, so request them uncompressed.
    headers.delete("accept-encoding");
    headers.set("x-forwarded-host", url.host);
    headers.set("x-forwarded-for", "127.0.0.1");
    return await fetch(target, { method, headers, body });
  });
}

/** These need a node that trusts the proxy. */
export const PROXIED: Scenarios = {
  "proxy: the console works under a path prefix without WebSockets": async (fixture) => {
    await createTopic(fixture, "proxied");
    await using proxy = proxyTo(fixture);
    const url = `http://127.0.0.1:${proxy.addr.port}${PREFIX}`;
    const page = await fixture.page("topics/proxied", { url });
    await expectText(page, "No records yet");
    await button(page, "Produce").first().click();
    await page.getByRole("dialog").getByRole("textbox", { name: "Value", exact: true }).fill(
      "through it",
    );
    await button(page.getByRole("dialog"), "Produce").click();
    await expectText(page, "through it");
    await expectText(page, "1 record");
  },
};

export const RESTART: Scenarios = {
  "restart: the live list resumes after the broker restarts": async (fixture) => {
    await createTopic(fixture, "lasting");
    await produce(fixture, "lasting", [{ value: { data: "before" } }]);
    const page = await fixture.page("topics/lasting/messages?live=true");
    await expectText(page, "before");
    await fixture.restart(() => expectText(page, "Connection lost."));
    await expectNoText(page, "Connection lost.");
    await produce(fixture, "lasting", [{ value: { data: "after" } }]);
    await expectText(page, "after");
    await expectText(page, "2 records loaded");
  },
};

/** These need a node that requires authentication. */
export const KEYS: Scenarios = {
  "API keys: the view role sees no create button, and the API denies the request": async (
    fixture,
  ) => {
    const { stdout: key } = await runProgram([
      ...["api-key", "create", "viewer", "--role", "view"],
      ...["--bootstrap-server", fixture.node.address],
    ]);
    const page = await fixture.page("topics");
    await page.getByLabel("API key", { exact: true }).fill(key.trim());
    await button(page, "Log in").click();
    await page.getByRole("heading", { name: "Topics", exact: true }).waitFor();
    assertEquals(await button(page, "Create topic").count(), 0);
    const { status } = await api(fixture, "topics", { name: "not.mine" }, {
      authorization: `Bearer ${key.trim()}`,
    });
    assertEquals(status, 403);

    await fixture.node.withClient((client) =>
      client.request(CreateTopics, {
        topics: [{ name: "seen", numPartitions: 1, replicationFactor: 1 }],
      })
    );
    await page.goto(`${fixture.url}/#/topics/seen`);
    await page.getByRole("grid", { name: "Partition" }).waitFor();
    assertEquals(await page.getByRole("link", { name: "Records", exact: true }).count(), 0);
  },
};

/** The console where it is not alone with its reader: behind a proxy, with keys, without its node. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { runProgram } from "../support/program.ts";
import type { Stage } from "./stage.ts";
import { api, button, createTopic, type Scenarios, sees, seesNoMore, write } from "./steps.ts";

const BELOW = "/tools/takhin";

/** A proxy that shows the console below a path, and lets no WebSocket through. */
function proxyTo(stage: Stage): Deno.HttpServer<Deno.NetAddr> {
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const url = new URL(request.url);
    if (!url.pathname.startsWith(`${BELOW}/`)) return new Response("elsewhere", { status: 404 });
    if (request.headers.has("upgrade")) return new Response(null, { status: 501 });
    const target = stage.url + url.pathname.slice(BELOW.length) + url.search;
    const { method, body } = request;
    const headers = new Headers(request.headers);
    // What is fetched comes unpacked.
    headers.delete("accept-encoding");
    headers.set("x-forwarded-host", url.host);
    headers.set("x-forwarded-for", "127.0.0.1");
    return await fetch(target, { method, headers, body });
  });
}

/** With a node that believes its proxy. */
export const PROXIED: Scenarios = {
  "all works below a path of a proxy that knows no WebSockets": async (stage) => {
    await createTopic(stage, "proxied");
    await using proxy = proxyTo(stage);
    const url = `http://127.0.0.1:${proxy.addr.port}${BELOW}`;
    const page = await stage.page("topics/proxied", { url });
    await sees(page, "There are no messages here yet");
    await button(page, "Produce").first().click();
    await page.getByRole("dialog").getByRole("textbox", { name: "Value" }).fill("through it");
    await button(page.getByRole("dialog"), "Produce").click();
    await sees(page, "through it");
    await sees(page, "1 record");
  },
};

export const PLACES: Scenarios = {
  "the page goes on after its node was started again": async (stage) => {
    await createTopic(stage, "lasting");
    await write(stage, "lasting", [{ value: { data: "before" } }]);
    const page = await stage.page("topics/lasting/messages?live=true");
    await sees(page, "before");
    await stage.restart(() => sees(page, "The node does not answer."));
    await seesNoMore(page, "The node does not answer.");
    await write(stage, "lasting", [{ value: { data: "after" } }]);
    await sees(page, "after");
    await sees(page, "2 messages loaded");
  },
};

/** With a node that lets nobody in who does not say who he is. */
export const KEYS: Scenarios = {
  "who may only view sees no button that changes anything, and the node refuses it, too": async (
    stage,
  ) => {
    const { stdout: key } = await runProgram([
      ...["api-key", "create", "viewer", "--role", "view"],
      ...["--bootstrap-server", stage.node.address],
    ]);
    const page = await stage.page("topics");
    await page.getByLabel("API key").fill(key.trim());
    await button(page, "Log in").click();
    await page.getByRole("heading", { name: "Topics" }).waitFor();
    assertEquals(await button(page, "New topic").count(), 0);
    const { status } = await api(stage, "topics", { name: "not.mine" }, {
      authorization: `Bearer ${key.trim()}`,
    });
    assertEquals(status, 403);
  },
};

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { testSource } from "takhin/connect";
import feed from "./plugin.ts";

test("the feed source resumes after its committed offset", async () => {
  const events = [{ id: 1 }, { id: 2 }];
  const server = createServer((request, response) => {
    const after = Number(request.url!.split("=")[1]);
    response.end(JSON.stringify(events.filter(({ id }) => id > after)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const { port } = server.address() as AddressInfo;
    const config = { "feed.url": `http://127.0.0.1:${port}/events`, topic: "events" };
    const first = await testSource(feed, { config, count: 2 });
    assert.deepEqual(first.records.map(({ value }) => value), [{ id: 1 }, { id: 2 }]);

    events.push({ id: 3 });
    const second = await testSource(feed, { config, count: 1, offsets: first.offsets });
    assert.deepEqual(second.records.map(({ value }) => value), [{ id: 3 }]);
  } finally {
    server.close();
  }
});

import { AsyncLocalStorage } from "node:async_hooks";
import { tracingChannel } from "node:diagnostics_channel";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { traces, traceSend } from "./diagnostics.ts";

Deno.test("a trace publishes the events of a TracingChannel, and runs inside its stores", async () => {
  const channel = tracingChannel("takhin:client:admin");
  const seen: unknown[] = [];
  const note = (name: string) => () => void seen.push(name);
  const names = ["start", "end", "error", "asyncStart", "asyncEnd"];
  const subscribers = Object.fromEntries(names.map((name) => [name, note(name)])) as never;
  const store = new AsyncLocalStorage();
  assertEquals(traces.admin.hasSubscribers, false);
  channel.start.bindStore(store, () => "span");
  assertEquals(traces.admin.hasSubscribers, true);
  channel.subscribe(subscribers);
  const work = async () => {
    await Promise.resolve();
    throw new Error(`in ${store.getStore()}`);
  };
  await assertRejects(
    () => traces.admin.run({ clientId: "", operation: "" }, work),
    Error,
    "in span",
  );
  channel.unsubscribe(subscribers);
  channel.start.unbindStore(store);
  assertEquals(seen, names);
});

Deno.test("traceSend replaces headers in copies of the records", async () => {
  const { start } = tracingChannel("takhin:client:send");
  const inject = (message: unknown) =>
    Object.assign((message as { headers: object }).headers, { id: "new" });
  const records = [{ value: 1, headers: { id: "old", a: "1" } }, {
    value: 2,
    headers: [["id", "old"], ["a", "1"]],
  }, { value: 3 }] as const;
  const before = structuredClone(records);
  start.subscribe(inject);
  const sent = await traceSend("", "", records, (all) => Promise.resolve(all));
  start.unsubscribe(inject);
  assertEquals(sent.map(({ headers }) => headers), [{ id: "new", a: "1" }, [["a", "1"], [
    "id",
    "new",
  ]], { id: "new" }]);
  assertEquals(records, before);
});

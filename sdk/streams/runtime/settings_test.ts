import { assertRejects } from "../../../lib/testing/assert.ts";
import { codec, type StartOptions, topic, Topology } from "../mod.ts";

/** No case gets as far as a connection. */
function start(options: object): Promise<unknown> {
  const topology = new Topology("app");
  topology.stream(topic("in", codec.string, codec.string)).count("counts");
  const signal = AbortSignal.abort(new Error("aborted before the start"));
  return topology.start({ signal, ...options } as StartOptions);
}

Deno.test("streams start: an invalid option is rejected with its name and value", async () => {
  const cases = [
    [{ stateDir: "x" }, "stateDir"],
    [{ guarantee: "exactly_once" }, 'Invalid guarantee "exactly_once"'],
    [{ startAt: "end" }, 'Invalid startAt "end"'],
    [{ stateDirectory: "" }, "Invalid stateDirectory"],
    [{ commitInterval: "1 s" }, 'Invalid commitInterval "1 s"'],
    [{ sessionTimeout: "30d" }, "Invalid sessionTimeout 30d"],
    [{ replicationFactor: 0 }, "Invalid replicationFactor 0"],
    [{ acceptChanges: "counts" }, "Invalid acceptChanges"],
    [{ logger: { warn() {} } }, "Invalid logger"],
    [{ signal: new AbortController() }, "Invalid signal"],
  ] as const;
  for (const [options, message] of cases) {
    await assertRejects(() => start(options), TypeError, message);
  }
});

Deno.test("streams start: a signal that is already aborted rejects with its reason", async () => {
  await assertRejects(() => start({}), Error, "aborted before the start");
});

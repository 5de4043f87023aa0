/**
 * Runs the topology of `ApplicationFixture.counter` in its own process, until SIGTERM. It must then exit without
 * being told to, and prints the number of restored records. Arguments: the application ID, `StartOptions` as JSON, and optionally "crash-in-store".
 */
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";
import type { Change } from "../../../sdk/streams/model/stores.ts";
import { LmdbBackend } from "../../../sdk/streams/state/lmdb_backend.ts";

const [id, options, fault] = Deno.args;

function* killAfterFirst(changes: Iterable<Change>): Iterable<Change> {
  for (const change of changes) {
    yield change;
    Deno.kill(Deno.pid, "SIGKILL");
  }
}

const topology = new Topology(id);
topology.stream(topic(`${id}.in`, codec.string, codec.string))
  .aggregate("counts", codec.number, () => 0, (count) => count + 1)
  .toStream().to(topic(`${id}.out`, codec.string, codec.number));

if (fault === "crash-in-store") {
  const { commit } = LmdbBackend.prototype;
  LmdbBackend.prototype.commit = function (changes, positions) {
    const fatal = Array.from(changes, ([store, each]) => [store, killAfterFirst(each)] as const);
    commit.call(this, new Map(fatal), positions);
  };
}

const stop = new AbortController();
Deno.addSignalListener("SIGTERM", () => stop.abort());
try {
  const logger = { info() {}, warn() {} };
  const application = await topology.start({ ...JSON.parse(options), logger, signal: stop.signal });
  await application.finished;
  console.log(application.metrics().restored);
} catch (error) {
  if (error !== stop.signal.reason) throw error;
}

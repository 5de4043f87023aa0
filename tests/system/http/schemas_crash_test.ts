/**
 * `kill -9` during schema registration: acknowledged schemas survive, and no ID is assigned twice.
 */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/**
 * The number of kills that must hit an in-flight registration, and the maximum number of restarts.
 */
const KILLS = 5;
const RUNS_MAX = 30;
const CLIENTS = 4;
/** Upper bounds on the schemas sent before a kill, and on the delay of the kill in milliseconds. */
const SENT_MAX = 40;
const KILL_DELAY_MS_MAX = 2;

/** Schema IDs by schema name. */
type Ids = Map<string, number>;

const subjectOf = (name: string) => `subject-${name.split("_")[1]}`;

async function startRegistry(dataDirectory: string) {
  const node = await NodeProcess.start({
    dataDirectory,
    settings: { "takhin.registry.address": "127.0.0.1:0" },
  });
  const { address } = await node.logged("listening for HTTP");
  const request = async (path: string, body?: unknown) => {
    const response = await fetch(`${address}${path}`, {
      method: body === undefined ? "GET" : "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const result = await response.json();
    assertEquals(response.status, 200, `${path}: ${JSON.stringify(result)}`);
    return result;
  };
  const register = async (name: string): Promise<number> => {
    const schema = JSON.stringify({ type: "enum", name, symbols: ["A"] });
    return (await request(`/subjects/${subjectOf(name)}/versions?force=true`, { schema })).id;
  };
  return { node, request, register };
}

async function check(
  { request }: Awaited<ReturnType<typeof startRegistry>>,
  acknowledged: Ids,
): Promise<void> {
  const listed: { id: number; subject: string; version: number; schema: string }[] = await request(
    "/schemas",
  );
  const names = new Map(listed.map(({ id, schema }) => [id, JSON.parse(schema).name]));
  assertEquals(names.size, listed.length, "an ID is assigned to two schemas");
  assertEquals(new Set(names.values()).size, listed.length, "a schema has two IDs");
  const versions = new Set(listed.map(({ subject, version }) => `${subject} ${version}`));
  assertEquals(versions.size, listed.length);
  for (const [name, id] of acknowledged) assertEquals(names.get(id), name);
}

Deno.test("schema registry: acknowledged schemas survive kill -9, and no ID is reused", async () => {
  await using directory = await TemporaryDirectory.create();
  const random = new SeededRandom(7);
  const acknowledged: Ids = new Map();
  const sent: string[] = [];
  for (let run = 0, kills = 0; kills < KILLS; run++) {
    assert(run < RUNS_MAX, "too few kills hit an in-flight registration");
    const registry = await startRegistry(directory.path);
    await using node = registry.node;
    await check(registry, acknowledged);
    // Retry the registrations that were in flight at the last kill, whether or not they were
    // written.
    for (const name of sent.filter((name) => !acknowledged.has(name))) {
      acknowledged.set(name, await registry.register(name));
    }
    let remaining = 1 + Math.floor(random.fraction() * SENT_MAX);
    let isKilled = false;
    const work = async (client: number) => {
      for (let i = 0; !isKilled; i++) {
        const name = `N${run}_${client}_${i}`;
        sent.push(name);
        const result = registry.register(name);
        result.catch(() => {}); // Awaited below.
        if (--remaining === 0) {
          isKilled = true;
          const delayMs = Math.floor(random.fraction() * (KILL_DELAY_MS_MAX + 1));
          if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
          await node.kill();
        }
        try {
          acknowledged.set(name, await result);
        } catch (error) {
          if (isKilled && error instanceof TypeError) return; // The connection was closed.
          throw error;
        }
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, (_, client) => work(client)));
    if (acknowledged.size < sent.length) kills++;
  }
  const last = await startRegistry(directory.path);
  await using _ = last.node;
  await check(last, acknowledged);
});

/** `kill -9` while schemas are registered: what was answered is there, and no id stands for two schemas. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

/** So many kills are to come while a registration is under way; they need no more lives than that. */
const KILLS = 5;
const LIVES_MAX = 30;
const CLIENTS = 4;
/** How many schemas are sent before a node is killed, at most, and how much later it is killed, in milliseconds. */
const SENT_MAX = 40;
const KILL_DELAY_MS_MAX = 2;

/** By their names; each is in a subject of its own, or in one with others. */
type Ids = Map<string, number>;

const subjectOf = (name: string) => `subject-${name.split("_")[1]}`;

async function startRegistry(dataFolder: string) {
  const node = await NodeProcess.start({
    dataFolder,
    settings: { "takhin.registry.address": "127.0.0.1:0" },
  });
  const { address } = await node.logged("listening for HTTP");
  const ask = async (path: string, body?: unknown) => {
    const response = await fetch(`${address}${path}`, {
      method: body === undefined ? "GET" : "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const answer = await response.json();
    assertEquals(response.status, 200, `${path}: ${JSON.stringify(answer)}`);
    return answer;
  };
  const register = async (name: string): Promise<number> => {
    const schema = JSON.stringify({ type: "enum", name, symbols: ["A"] });
    return (await ask(`/subjects/${subjectOf(name)}/versions?force=true`, { schema })).id;
  };
  return { node, ask, register };
}

async function check(
  { ask }: Awaited<ReturnType<typeof startRegistry>>,
  answered: Ids,
): Promise<void> {
  const listed: { id: number; subject: string; version: number; schema: string }[] = await ask(
    "/schemas",
  );
  const names = new Map(listed.map(({ id, schema }) => [id, JSON.parse(schema).name]));
  assertEquals(names.size, listed.length, "an id stands for two schemas");
  assertEquals(new Set(names.values()).size, listed.length, "a schema has two ids");
  const places = new Set(listed.map(({ subject, version }) => `${subject} ${version}`));
  assertEquals(places.size, listed.length);
  for (const [name, id] of answered) assertEquals(names.get(id), name);
}

Deno.test("after kill -9 all schemas that were answered are there, and no id was given twice", async () => {
  await using folder = await TemporaryFolder.make();
  const random = new SeededRandom(7);
  const answered: Ids = new Map();
  const sent: string[] = [];
  for (let life = 0, kills = 0; kills < KILLS; life++) {
    assert(life < LIVES_MAX, "too seldom is a registration under way at a kill");
    const registry = await startRegistry(folder.path);
    await using node = registry.node;
    await check(registry, answered);
    // What was under way at the last kill is sent again, whether it was written or not.
    for (const name of sent.filter((name) => !answered.has(name))) {
      answered.set(name, await registry.register(name));
    }
    let left = 1 + Math.floor(random.fraction() * SENT_MAX);
    let isKilled = false;
    const work = async (client: number) => {
      for (let i = 0; !isKilled; i++) {
        const name = `N${life}_${client}_${i}`;
        sent.push(name);
        const answer = registry.register(name);
        answer.catch(() => {}); // Looked at below.
        if (--left === 0) {
          isKilled = true;
          const delayMs = Math.floor(random.fraction() * (KILL_DELAY_MS_MAX + 1));
          if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
          await node.kill();
        }
        try {
          answered.set(name, await answer);
        } catch (error) {
          if (isKilled && error instanceof TypeError) return; // The connection is gone.
          throw error;
        }
      }
    };
    await Promise.all(Array.from({ length: CLIENTS }, (_, client) => work(client)));
    if (answered.size < sent.length) kills++;
  }
  const last = await startRegistry(folder.path);
  await using _ = last.node;
  await check(last, answered);
});

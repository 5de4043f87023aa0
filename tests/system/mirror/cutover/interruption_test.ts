/** Kills `promote` and `rollback` at each request that changes something, or at every request at full size. */
import { forEachConcurrently } from "../../../../lib/async/concurrently.ts";
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { IS_FULL_SIZE } from "../../../../lib/testing/runs.ts";
import {
  commit,
  committed,
  contents,
  intercept,
  promote,
  rollBack,
  type Sides,
  stateOf,
  write,
} from "../../../support/mirror/cutover.ts";
import { MirrorPair } from "../../../support/mirror/mirror_pair.ts";
import { addTopics } from "../../../support/topics.ts";

const POINTS = IS_FULL_SIZE ? 150 : 6;
const WRITES = ["IncrementalAlterConfigs", "Produce", "OffsetCommit"];

/** Each of these values needs a separate Produce request. */
const LARGE_VALUES = ["c", "d"].map((letter) => letter.repeat(140_000));

/** Kills a run at a request and reruns it. That request arrives before the rerun or, if `isLate`, after it. */
async function interrupt(
  pair: MirrorPair,
  { point, isLate }: { point: number; isLate: boolean },
  run: (sides: Sides) => Promise<{ readonly blockers: readonly unknown[] }>,
  beforeRerun = async () => {},
): Promise<boolean> {
  const killed = new Error("killed");
  const inFlight: (() => Promise<unknown>)[] = [];
  let count = 0;
  using sides = intercept(pair, (apiName, send) => {
    if (count > point) return Promise.reject(killed);
    const isWrite = WRITES.includes(apiName);
    if (!(isWrite || IS_FULL_SIZE) || count++ < point) return send();
    if (isWrite) inFlight.push(send);
    return Promise.reject(killed);
  });
  await run(sides).catch((error) => assert(error === killed, error));
  if (!isLate) await inFlight.pop()?.();
  await beforeRerun();
  assertEquals((await run(pair)).blockers, []);
  await inFlight.pop()?.();
  return count > point;
}

Deno.test("promote and rollback complete exactly once after an interruption at any request", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  const cases = Array.from({ length: 4 * POINTS }, (_, i) => (
    { name: `t${i}`, point: i >> 2, isLate: (i & 1) > 0, isForced: (i & 2) > 0 }
  )).filter(({ isLate }) => !(isLate && IS_FULL_SIZE));
  await addTopics(source.client, cases);
  await forEachConcurrently(cases, ({ name }) => write(source, name, "a", "b"));
  await pair.startMirror();
  await pair.caughtUp();
  await forEachConcurrently(cases, async ({ name, isForced, ...when }) => {
    let offset = 1;
    await commit(source, name, name, offset);
    await interrupt(pair, when, (sides) => promote(sides, [name], { isForced }), async () => {
      if (await stateOf(pair, name) !== "promoted") await commit(source, name, name, ++offset);
    });
    assertEquals(await stateOf(pair, name), "promoted");
    if (!isForced) assertEquals(await committed(mirror, name, name), offset, name);
    await write(mirror, name, ...LARGE_VALUES);
    await commit(mirror, name, name, 3);
    const wasKilled = await interrupt(pair, when, (sides) => rollBack(sides, name));
    if (when.point === 0 || when.point === POINTS - 1) assertEquals(wasKilled, when.point === 0);
    const records = await contents(source, name);
    assertEquals([records.length, records], [4, await contents(mirror, name)], name);
    assertEquals(await committed(source, name, name), 3);
  });
});

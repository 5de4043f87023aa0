/** Runs `mirror verify` under load and faults. Later checks notice if it clears a flag that it should not. */
import { verifyTopics } from "../../../../client/mirror/verify.ts";
import { CommandRun } from "./commands.ts";
import type { Pair } from "./pair.ts";
import { COMPACTED, TOPICS } from "./source_topics.ts";

const DELAY_MS_MAX = 3000;

/** The source must not have lost records. Only a missed tombstone or marker can then cause a difference. */
export async function verifyUnderLoad(pair: Pair): Promise<void> {
  const { sim } = pair;
  await sim.sleep(sim.between(0, DELAY_MS_MAX));
  await new CommandRun(pair, "verify", async (client, source) => {
    const { topics } = await verifyTopics(client, source, { topics: TOPICS });
    for (const { name, isVerified, offset, reason } of topics) {
      if (isVerified) sim.count("topic verified");
      if (offset === null || (name === COMPACTED && pair.sourceTopics.removesTombstones)) continue;
      sim.fail(`verify reported a false difference in ${name} at offset ${offset}: ${reason}`);
    }
    return { blockers: topics.filter(({ isVerified }) => !isVerified) };
  }).outcome;
}

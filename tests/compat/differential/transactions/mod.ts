/** Transaction scenarios, run at every `transaction.version`. */
import { type Conversation, hold } from "../conversation.ts";
import { untilCoordinating } from "../groups/setup.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";
import { DESCRIPTIONS } from "./descriptions.ts";
import { IDENTITIES } from "./identities.ts";
import { MARKERS } from "./markers.ts";
import { OFFSETS } from "./offsets.ts";
import { TRANSACTIONS_AT_RANDOM } from "./random.ts";
import { setLevel, TOPICS, TRANSACTION_VERSION, untilTransactions } from "./setup.ts";
import { BUMP_LEVEL } from "./transactional_producer.ts";
import { WRITES } from "./writes.ts";

const CONVERSATIONS = [...IDENTITIES, ...WRITES, ...OFFSETS, ...DESCRIPTIONS];

/** Levels whose requests assume transaction version 2 (KIP-890). */
const BUMPING_LEVELS: ReadonlySet<number> = new Set([4, BUMP_LEVEL, 12, 13]);

/**
 * At transaction version 0, requests must not assume a later one: Apache Kafka would fail to write
 * its state records and leave the transactional id locked.
 */
const CONVERSATIONS_WITHOUT = CONVERSATIONS.map(({ levels, ...rest }) => ({
  ...rest,
  levels: levels.filter((level) => !BUMPING_LEVELS.has(level)),
}));

const CONVERSATIONS_WITH = [...CONVERSATIONS, ...MARKERS, ...TRANSACTIONS_AT_RANDOM];

/** Indexed by transaction version. The latest runs last, which restores the initial level. */
const CONVERSATIONS_AT: readonly (readonly Conversation[])[] = [
  CONVERSATIONS_WITHOUT,
  CONVERSATIONS_WITH,
  CONVERSATIONS_WITH,
];

/**
 * Runs one level at a time. Apache Kafka batches its verification requests to a coordinator and
 * handles them all like the first, so concurrent writes in different versions get random errors.
 */
async function holdApart(target: Target, conversation: Conversation): Promise<void> {
  for (const level of conversation.levels) {
    await hold(target, [{ ...conversation, levels: [level] }]);
  }
}

/** APIs 0 to 2 with transactions, 22, 24 to 28, 61, 65 and 66. */
export async function askTransactions(target: Target): Promise<void> {
  await untilTransactions(target);
  await untilCoordinating(target);
  for (const [name, partitions] of Object.entries(TOPICS)) {
    await createTopic(target, name, { partitions });
  }
  try {
    for (const [version, conversations] of CONVERSATIONS_AT.entries()) {
      await setLevel(target, TRANSACTION_VERSION, version);
      const at = ` at ${TRANSACTION_VERSION} ${version}`;
      for (const conversation of conversations) {
        await holdApart(target, { ...conversation, title: conversation.title + at });
      }
    }
  } finally {
    await deleteTopics(target, Object.keys(TOPICS));
  }
}

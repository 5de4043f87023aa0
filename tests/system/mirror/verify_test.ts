import { verifyTopics } from "../../../client/mirror/verify.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { textRecord } from "../../../storage/testing/batches.ts";
import { contentOf, type CopyFixture, copyTest, TOPIC } from "./records/fixture.ts";

const CLEANUP = { "log.cleaner.backoff.ms": "200", "log.cleaner.dedupe.buffer.size": "2097152" };
const COMPACTED = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" };

const version = (value: string): Uint8Array => buildBatch([textRecord(value, 1000, "key")]);

async function verify(pair: CopyFixture): Promise<[isVerified: boolean, offset: number | null]> {
  const { topics } = await verifyTopics(pair.client(), pair.client(pair.source), {
    topics: [TOPIC],
  });
  return [topics[0].isVerified, topics[0].offset];
}

for (const side of ["source", "mirror"] as const) {
  copyTest(`verify passes if only the ${side} was compacted before the policy became delete`, {
    [side]: CLEANUP,
    topic: side === "mirror" ? COMPACTED : {},
  }, async (pair) => {
    await pair.mirrorBatches(version("a"), version("b"));
    const compact = async (): Promise<void> => {
      await pair.configure(pair.source, COMPACTED);
      const log = side === "source" ? pair.sourceLog : pair.log;
      log.roll();
      await pair.until(() => contentOf(log).length === 1);
      await pair.configure(pair.source, { "cleanup.policy": "delete" });
    };
    await (side === "source" ? pair.whileDown(compact) : compact());
    await pair.caughtUp();
    await pair.until(() => !pair.log.config.compact);
    assertEquals(await verify(pair), [true, null]);
  });
}

copyTest(
  "verify fails if a mirror that was never compacted lacks an old value",
  {},
  async (pair) => {
    await pair.mirrorBatches(version("a"), 1, version("c"));
    await pair.forcePromotion();
    await pair.truncateSource(1);
    await pair.write(version("b"), version("c"));
    assertEquals(await verify(pair), [false, 1]);
  },
);

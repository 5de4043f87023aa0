/** The data directory of a single node that an earlier release shut down gracefully still opens. */
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { compareAll, readExpected, startOn, unpackArchive } from "../../support/data_directory.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const RECORD_COUNTS = {
  "6cd81bb": 8133,
  "1db13c1": 8133,
  "260a153": 8196,
  "a9bd99b": 8227,
  "bfe3d68": 8176,
  "70da33e": 8189,
  "e2230da": 8196,
};

for (const [release, recordCount] of Object.entries(RECORD_COUNTS)) {
  Deno.test(`release ${release}: its node's records and committed offsets are intact`, async () => {
    const testdata = `released/${release}`;
    await using directory = await TemporaryDirectory.create();
    await unpackArchive(`${testdata}/data.tar.gz`, directory);
    await using node = await startOn(directory.join("d"));
    await node.withClient(async (client) => {
      const all = await readExpected(testdata, "read_uncommitted");
      assertEquals(await compareAll(client, all), recordCount);
      const committed = await readExpected(testdata, "read_committed");
      assertEquals(await compareAll(client, committed, "read_committed"), 494);
      // The group had consumed every partition to its end.
      const offsets = await committedOffsets(client, "audit");
      assertEquals(
        Array.from(offsets, ([name, { offset }]) => `${name} ${offset}`).sort(),
        all.map(({ topic, partition, end }) => `${topic}-${partition} ${end}`).sort(),
      );
    });
    assertEquals(await node.stop(), 0);
  });
}

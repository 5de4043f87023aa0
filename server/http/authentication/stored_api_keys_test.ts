import { applyRecords } from "../../../cluster/image/apply.ts";
import { ConfigResourceType, EMPTY_IMAGE } from "../../../cluster/image/metadata_image.ts";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { Scheduler } from "../../../lib/async/scheduler.ts";
import { encodeMetadataRecord, metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { StoredApiKeys } from "./stored_api_keys.ts";

const keyRecord = (name: string) =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.BROKER,
    resourceName: "",
    name: apiKeyConfig(name),
    value: `value of ${name}`,
  });

/**
 * A starting node. Each batch of its log holds one key, and reading the log takes several event
 * loop iterations.
 */
class StartingNode {
  private readonly clock = new ManualClock();
  readonly scheduler = new Scheduler(this.clock, queueMicrotask);
  image = EMPTY_IMAGE;
  isReadable = true;
  readonly raft = { logEndOffset: 5, storedBatches: () => this.batches() };
  readonly keys = new StoredApiKeys(this);

  private *batches() {
    for (let i = 0; i < this.raft.logEndOffset; i++) {
      this.clock.advance(10);
      if (i === 4 && !this.isReadable) throw new Error("disk read failed");
      const value = encodeMetadataRecord(keyRecord(`${i}`));
      yield new BatchView(buildBatch([{ timestamp: 0, value }], { baseOffset: i }));
    }
  }

  async names(): Promise<string[]> {
    return [...(await this.keys.get()).keys()].sort();
  }
}

Deno.test("StoredApiKeys: a failed read of the log is retried", async () => {
  const node = new StartingNode();
  node.isReadable = false;
  await assertRejects(() => node.names(), Error, "disk read failed");
  node.isReadable = true;
  assertEquals(await node.names(), ["0", "1", "2", "3", "4"]);
});

Deno.test("StoredApiKeys: keys from a snapshot apply once it is loaded, even if the log has not grown", async () => {
  const node = new StartingNode();
  assertEquals(await node.names(), ["0", "1", "2", "3", "4"]);
  node.image = applyRecords(EMPTY_IMAGE, [keyRecord("old")], 0, 1).image;
  assertEquals(await node.names(), ["0", "1", "2", "3", "4", "old"]);
});

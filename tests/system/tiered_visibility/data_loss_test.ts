import { assertEquals } from "../../../lib/testing/assert.ts";
import type { DataLoss } from "../../../services/console/api/data_loss.ts";
import { REMOTE_RECORDS, TieredNode, TOPIC, VALUES } from "./fixture.ts";

Deno.test("data loss: a tiered topic counts its remote data, and local retention deletes nothing", async () => {
  await using node = await TieredNode.start();
  const path = `/topics/${TOPIC}`;
  const preview = async (configs: Readonly<Record<string, string>>): Promise<DataLoss[]> =>
    (await node.api.request("PATCH", `${path}?dryRun=true`, { configs })).body.dataLoss;
  const { bytes, tiering } = (await node.api.request("GET", path)).body;

  assertEquals(await preview({ "local.retention.ms": "1" }), []);
  const [expired] = await preview({ "retention.ms": "1000", "local.retention.ms": "-2" });
  assertEquals([expired.records, expired.bytes], [VALUES.length, bytes + tiering.remoteBytes]);
  const [{ cause, records }] = await preview({
    "remote.storage.enable": "false",
    "remote.log.delete.on.disable": "true",
  });
  assertEquals([cause, records], ["remoteDeletion", REMOTE_RECORDS]);
});

/** Configures share groups in tests. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import type { WireClient } from "./wire_client.ts";

const GROUP_RESOURCE = 32;

/** Makes a new share group receive the records that already exist. */
export async function startAtEarliest(client: WireClient, group: string): Promise<void> {
  const configs = [{ name: "share.auto.offset.reset", configOperation: 0, value: "earliest" }];
  const { responses } = await client.request(IncrementalAlterConfigs, 1, {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: group, configs }],
  });
  assertEquals(responses[0].errorCode, 0);
}

/** Configures dead-letter topics and reads their records. */
import { DEAD_LETTER_CONSENT } from "../../../config/dead_letter_configs.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";
import type { Configs } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { fetchPartitions } from "../../support/wire_records.ts";

export const CONSENT: Configs = { [DEAD_LETTER_CONSENT]: "true" };

export const RESOURCE = { topic: 2, broker: 4, group: 32 } as const;

/** Returns the error message, or null if the configs were set. */
export async function setConfigs(
  client: WireClient,
  type: keyof typeof RESOURCE,
  resourceName: string,
  values: Configs,
): Promise<string | null> {
  const configs = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    configOperation: 0,
  }));
  const resources = [{ resourceType: RESOURCE[type], resourceName, configs }];
  const { responses: [result] } = await client.request(IncrementalAlterConfigs, 1, { resources });
  return result.errorCode === 0 ? null : result.errorMessage ?? String(result.errorCode);
}

/** The key, the value and the headers as text. The headers' common prefix is removed. */
export type Letter = Readonly<Record<string, string | null>>;

export async function readLetters(client: WireClient, topic: string, partition = 0) {
  const text = (bytes: Uint8Array | null) => bytes && new TextDecoder().decode(bytes);
  const [{ records }] = await fetchPartitions(client, [{ topic, partition }]);
  return [...batchesOf(records ?? new Uint8Array(0))].flatMap((batch) => readRecords(batch))
    .map(({ key, value, headers }): Letter => ({
      key: text(key),
      value: text(value),
      ...Object.fromEntries(
        headers.map(([name, data]) => [text(name)!.replace("__dlq.errors.", ""), text(data)]),
      ),
    }));
}

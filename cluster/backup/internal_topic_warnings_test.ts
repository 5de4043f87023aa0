import { BrokerConfig } from "../../config/broker_config.ts";
import { internalTopicNames } from "../../config/internal_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { EMPTY_IMAGE } from "../image/metadata_image.ts";
import { TopicLogConfigs } from "../replicas/topic_log_configs.ts";
import { snapshotWarnings, storeWarnings } from "./internal_topic_warnings.ts";

const TIERED = {
  "remote.log.storage.system.enable": "true",
  "takhin.remote.url": "file:///unused",
  "takhin.audit.topic": "audit",
};
const KEYLESS = new BrokerConfig(new Map(Object.entries(TIERED)));
const WITH_KEY = new BrokerConfig(
  new Map(Object.entries({ ...TIERED, "takhin.encryption.keys.file": "/keys" })),
);

type Copy = "none" | "paused" | "plain" | "encrypted";
type Row = readonly [keyless: Copy, withKey: Copy, isLossReported: boolean];

const EXPECTED: Readonly<Record<string, Row>> = {
  __consumer_offsets: ["plain", "plain", true],
  __transaction_state: ["none", "none", false],
  __share_group_state: ["plain", "plain", true],
  _schemas: ["plain", "plain", true],
  __takhin_connect_configs: ["paused", "encrypted", true],
  __takhin_connect_offsets: ["plain", "encrypted", true],
  __takhin_connect_status: ["none", "none", false],
  audit: ["none", "none", true],
};

function copyOf(topic: string, config: BrokerConfig): Copy {
  const { remote } = new TopicLogConfigs(config, () => EMPTY_IMAGE).of(topic);
  if (remote === null) return "none";
  if (!remote.copies) return "paused";
  return remote.encrypts ? "encrypted" : "plain";
}

Deno.test("every internal topic is backed up as declared, and both restores report its loss", () => {
  assertEquals(internalTopicNames(KEYLESS), Object.keys(EXPECTED));
  for (const [name, [keyless, withKey, isLossReported]] of Object.entries(EXPECTED)) {
    assertEquals([copyOf(name, KEYLESS), copyOf(name, WITH_KEY)], [keyless, withKey], name);
    const losses = [
      storeWarnings([{ name, logBytes: 0, missingKeyIds: [] }], KEYLESS),
      storeWarnings([{ name, logBytes: 1, missingKeyIds: ["old"] }], KEYLESS),
      snapshotWarnings([name, "orders"], KEYLESS),
    ];
    for (const warnings of losses) assertEquals(warnings.length, Number(isLossReported), name);
    assertEquals(storeWarnings([{ name, logBytes: 1, missingKeyIds: [] }], KEYLESS), [], name);
  }
});

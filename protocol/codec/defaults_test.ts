import { assertEquals } from "../../lib/testing/assert.ts";
import { CreateTopicsRequest } from "../messages/19_create_topics.ts";
import { AlterPartitionRequest } from "../messages/56_alter_partition.ts";
import { BrokerHeartbeatRequest } from "../messages/63_broker_heartbeat.ts";
import type { Draft, Fields, Message } from "../schema/schema.ts";
import { decodeBytes, encodeBytes } from "./codec.ts";
import { withDefaults } from "./defaults.ts";

function check<F extends Fields>(message: Message<F>, version: number, draft: Draft<Message<F>>) {
  const roundTripped = decodeBytes(message, version, encodeBytes(message, version, draft));
  assertEquals(withDefaults(message, draft), roundTripped);
}

Deno.test("completed: gives the same result as an encode and decode round trip", () => {
  check(BrokerHeartbeatRequest, 2, {});
  check(BrokerHeartbeatRequest, 2, { brokerId: 1, cordonedLogDirs: ["AAAAAAAAAAAAAAAAAAAACg"] });
  const configs = [{ name: "retention.ms", value: null }, { name: "segment.ms" }];
  check(CreateTopicsRequest, 7, {
    topics: [{ name: "t", configs, assignments: [{ brokerIds: [1, 2] }] }, {}],
  });
  const newIsrWithEpochs = [{ brokerId: 1 }, { brokerId: 2, brokerEpoch: 7 }];
  check(AlterPartitionRequest, 3, { topics: [{ partitions: [{ newIsrWithEpochs }] }] });
});

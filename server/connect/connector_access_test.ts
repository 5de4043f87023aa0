import {
  CONNECT_OFFSETS_TOPIC,
  CONNECT_STATUS_TOPIC,
  connectTransactionalId,
} from "../../config/internal_topics.ts";
import { offsetRecord } from "../../connect/store/offset_records.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { ResourceType } from "../../security/acl.ts";
import { connectorAccess } from "./connector_access.ts";

function offsetsOf(...connectors: string[]): Uint8Array {
  return buildBatch(connectors.map((name) => ({
    key: new TextEncoder().encode(offsetRecord(name, { partition: {}, offset: null }).key),
    value: null,
    timestamp: 0,
  })));
}

Deno.test("connectorAccess() grants no transactional ID of a connector with a similar name", () => {
  const { grant } = connectorAccess("a");
  const isGranted = (name: string) =>
    grant(ResourceType.TRANSACTIONAL_ID, connectTransactionalId(name, 12));
  assertEquals(["a", "a-1", "a-", "ab", ""].filter(isGranted), ["a"]);
});

Deno.test("connectorAccess() allows a batch only if all its offsets are the connector's own", () => {
  const { mayProduce } = connectorAccess("a");
  assertEquals(mayProduce(CONNECT_OFFSETS_TOPIC, offsetsOf("a", "a")), true);
  assertEquals(mayProduce(CONNECT_OFFSETS_TOPIC, offsetsOf("a", "ab")), false);
  assertEquals(mayProduce(CONNECT_STATUS_TOPIC, offsetsOf("a")), false);
});

/** What a connector's tasks may do without an ACL: use its transactional IDs, and commit its own offsets. */
import { CONNECT_OFFSETS_TOPIC, connectTransactionalId } from "../../config/internal_topics.ts";
import { connectorOfOffsetKey } from "../../connect/store/offset_records.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { ResourceType } from "../../security/acl.ts";
import type { ConnectorAccess } from "../host/connect_guard.ts";

/** Limits the decompression of a batch of offsets on the event loop. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;

const decoder = new TextDecoder();

function hasOnlyOffsetsOf(connector: string, batches: Uint8Array): boolean {
  return batchesOf(batches).every((batch) =>
    readRecords(batch, BATCH_BYTES_MAX)
      .every(({ key }) => key !== null && connectorOfOffsetKey(decoder.decode(key)) === connector)
  );
}

export function connectorAccess(connector: string): ConnectorAccess {
  const isOwnId = (id: string) =>
    id === connectTransactionalId(connector, Number(id.slice(id.lastIndexOf("-") + 1)));
  return {
    grant: (type, name) =>
      (type === ResourceType.TOPIC && name === CONNECT_OFFSETS_TOPIC) ||
      (type === ResourceType.TRANSACTIONAL_ID && isOwnId(name)),
    mayProduce: (topic, batches) =>
      topic === CONNECT_OFFSETS_TOPIC && hasOnlyOffsetsOf(connector, batches),
  };
}

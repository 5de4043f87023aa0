/** Reads the state of a running node directly, for checks and for targeting faults. */
import { batchesOf } from "../../../protocol/records/read.ts";
import type { Broker } from "../../../server/broker.ts";
import type { PartitionLog } from "../../../storage/log/log.ts";
import { bytesOf } from "../../../storage/testing/test_log.ts";

const READ_BYTES_MAX = 1 << 20;

/** Returns private members of a node. Bracket access lets the compiler check their names. */
export function internalsOf(broker: Broker) {
  return {
    services: broker["services"],
    replicas: broker["replicas"],
    tiering: broker["tiering"],
    logs: broker["logs"],
    metadata: broker["metadata"],
    directories: broker["directories"],
  };
}

/** Yields the bytes of the batches in a range of offsets, with their base offsets. */
export function* readBatches(
  log: PartitionLog,
  from: number = log.localStartOffset,
  to: number = log.logEndOffset,
): Generator<[number, Uint8Array]> {
  for (let offset = from; offset < to;) {
    const start = offset;
    for (const batch of batchesOf(bytesOf(log.read(offset, READ_BYTES_MAX, to, true)))) {
      yield [batch.baseOffset, batch.bytes.subarray(batch.at, batch.end)];
      offset = batch.nextOffset;
    }
    if (offset === start) return;
  }
}

export function isSameBytes(a: Uint8Array, b: Uint8Array | undefined): boolean {
  if (a.length !== b?.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function describeBatch(bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return "no batch";
  const [batch] = batchesOf(bytes);
  const { baseOffset, lastOffset, leaderEpoch, crc, isValid } = batch;
  const state = isValid ? "" : ", corrupt";
  return `batch ${baseOffset} to ${lastOffset} (epoch ${leaderEpoch}, CRC ${crc}${state})`;
}

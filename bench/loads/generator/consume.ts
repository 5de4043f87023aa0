/** Consumes partition 0 from the start, with one Fetch request in flight. */
import { Writer } from "../../../protocol/codec/writer.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { fetchedRecords, fetchFrame, topicIds } from "./frames.ts";
import { RawConnection } from "./raw_connection.ts";
import type { ConsumeResult, ConsumeSpec } from "./spec.ts";

export async function consume(spec: ConsumeSpec): Promise<ConsumeResult> {
  const [topicId] = await topicIds(spec);
  const connection = await RawConnection.connect(spec.port);
  const writer = new Writer();
  const startMs = performance.now();
  let bytes = 0;
  for (let offset = 0; performance.now() - startMs < spec.seconds * 1000;) {
    await connection.send(fetchFrame(topicId, offset, writer));
    const batch = new BatchView(fetchedRecords(await connection.receive()));
    for (let size = batch.sizeIfComplete(); size > 0; size = batch.sizeIfComplete()) {
      bytes += size;
      offset = batch.nextOffset;
      batch.moveTo(batch.end);
    }
  }
  connection.close();
  return { megabytesPerSecond: bytes / 1000 / (performance.now() - startMs) };
}

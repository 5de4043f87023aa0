/**
 * Produces to one partition at a fixed rate, and measures the latency to a long-polling consumer.
 */
import { Histogram } from "../../histogram.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { DueTimes } from "./due_times.ts";
import { fetchedRecords, fetchFrame, produceFrames, requireProduced, topicIds } from "./frames.ts";
import { RawConnection } from "./raw_connection.ts";
import { sleepUntil } from "./sleep.ts";
import type { EndToEndResult, EndToEndSpec } from "./spec.ts";

const BYTES_PER_MB = 1_000_000;

/** Gives the consumer time to send its first fetch before the first record is due. */
const LEAD_MS = 100;

export async function endToEnd(spec: EndToEndSpec): Promise<EndToEndResult> {
  const { recordBytes, recordsPerBatch, megabytesPerSecond, warmupSeconds, seconds } = spec;
  const batchesPerSecond = megabytesPerSecond * BYTES_PER_MB / (recordBytes * recordsPerBatch);
  const batches = Math.round(batchesPerSecond * (warmupSeconds + seconds));
  const frames = await produceFrames(spec, 1);
  const [topicId] = await topicIds(spec);
  const producer = await RawConnection.connect(spec.port);
  const consumer = await RawConnection.connect(spec.port);
  const due = new DueTimes({
    startMs: performance.now() + LEAD_MS,
    intervalMs: 1000 / batchesPerSecond,
    recordsPerBatch,
    warmupMs: warmupSeconds * 1000,
    periodMs: spec.periodSeconds * 1000,
  });
  const sendDelays = new Histogram();
  const send = async () => {
    for (let batch = 0; batch < batches; batch++) {
      const dueMs = due.dueMs(batch * recordsPerBatch);
      await sleepUntil(dueMs);
      sendDelays.record((performance.now() - dueMs) * 1000);
      await producer.send(frames[batch % frames.length]);
    }
  };
  const readResponses = async () => {
    for (let batch = 0; batch < batches; batch++) requireProduced(await producer.receive());
  };
  const end = batches * recordsPerBatch;
  await Promise.all([send(), readResponses(), consume(consumer, topicId, end, due)]);
  producer.close();
  consumer.close();
  return { ...due.result(), sendDelayP99: sendDelays.at(0.99) };
}

/** Consumes from offset 0 up to `end`. */
async function consume(
  connection: RawConnection,
  topicId: string,
  end: number,
  due: DueTimes,
): Promise<void> {
  const writer = new Writer();
  for (let offset = 0; offset < end;) {
    await connection.send(fetchFrame(topicId, offset, writer));
    const frame = await connection.receive();
    const nowMs = performance.now();
    const batch = new BatchView(fetchedRecords(frame));
    while (batch.sizeIfComplete() > 0) {
      due.arrived(batch.baseOffset, nowMs);
      offset = batch.nextOffset;
      batch.moveTo(batch.end);
    }
  }
}

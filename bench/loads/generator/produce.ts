/**
 * Produces as fast as the broker responds, with a fixed number of in-flight requests per
 * connection.
 */
import { produceFrames, requireProduced } from "./frames.ts";
import { RawConnection } from "./raw_connection.ts";
import type { FloodResult, FloodSpec, ProduceResult, ProduceSpec } from "./spec.ts";

const BYTES_PER_MB = 1_000_000;

/** `index.interval.bytes`. */
const INDEX_INTERVAL_BYTES = 4096;

export async function produce(spec: ProduceSpec): Promise<ProduceResult> {
  const { connections, partitionsPerRequest, recordBytes, recordsPerBatch } = spec;
  const frames = await produceFrames(spec, partitionsPerRequest);
  const sockets = await Promise.all(
    Array.from({ length: connections }, () => RawConnection.connect(spec.port)),
  );
  // Each partition is written by one connection, unless there are more connections than requests.
  const framesBySocket = sockets.map((_, i) => {
    const assigned = frames.filter((_, j) => j % connections === i);
    return assigned.length > 0 ? assigned : [frames[i % frames.length]];
  });
  const times = sendsUntilIndexed(recordBytes * recordsPerBatch);
  await Promise.all(sockets.map((socket, i) => sendEach(socket, framesBySocket[i], times)));
  const startMs = performance.now() + spec.warmupSeconds * 1000;
  const endMs = startMs + spec.seconds * 1000;
  const counts = await Promise.all(
    sockets.map((socket, i) => keepBusy(socket, framesBySocket[i], spec.inFlight, startMs, endMs)),
  );
  for (const socket of sockets) socket.close();
  const requestsPerSecond = counts.reduce((sum, count) => sum + count, 0) / spec.seconds;
  const batchBytes = recordBytes * recordsPerBatch;
  const batchesPerRequest = Math.min(partitionsPerRequest, spec.topics.length * spec.partitions);
  return {
    requestsPerSecond,
    megabytesPerSecond: requestsPerSecond * batchesPerRequest * batchBytes / BYTES_PER_MB,
  };
}

/**
 * Returns the number of batches to write to each partition before measuring. In Kafka, the first
 * batch creates and fsyncs a file, and the first indexed batch takes about 10 ms. Neither cost
 * occurs in steady state.
 */
const sendsUntilIndexed = (batchBytes: number) => Math.floor(INDEX_INTERVAL_BYTES / batchBytes) + 2;

async function sendEach(
  socket: RawConnection,
  frames: readonly Uint8Array[],
  times: number,
): Promise<void> {
  for (let i = 0; i < times; i++) {
    for (const frame of frames) {
      await socket.send(frame);
      requireProduced(await socket.receive());
    }
  }
}

/** Returns the number of responses received between `startMs` and `endMs`. */
async function keepBusy(
  socket: RawConnection,
  frames: readonly Uint8Array[],
  inFlight: number,
  startMs: number,
  endMs: number,
): Promise<number> {
  let sent = 0;
  const sendNext = () => socket.send(frames[sent++ % frames.length]);
  for (let i = 0; i < inFlight; i++) await sendNext();
  let measuredCount = 0;
  for (let received = 0; received < sent; received++) {
    requireProduced(await socket.receive());
    const nowMs = performance.now();
    if (nowMs >= startMs && nowMs < endMs) measuredCount++;
    if (nowMs < endMs) await sendNext();
  }
  return measuredCount;
}

/**
 * Writes for `spec.seconds`, then waits until the server has read everything and closed the
 * connection.
 */
export async function flood(spec: FloodSpec): Promise<FloodResult> {
  const bytes = new Uint8Array(spec.writeBytes).fill(97);
  const startMs = performance.now();
  const endMs = startMs + spec.seconds * 1000;
  const written = await Promise.all(
    Array.from({ length: spec.connections }, async () => {
      const { socket } = await RawConnection.connect(spec.port);
      let written = 0;
      do written += await socket.write(bytes); while (performance.now() < endMs);
      await socket.closeWrite();
      while (await socket.read(new Uint8Array(1)) !== null);
      socket.close();
      return written;
    }),
  );
  const total = written.reduce((sum, each) => sum + each, 0);
  return { megabytesPerSecond: total / BYTES_PER_MB / ((performance.now() - startMs) / 1000) };
}

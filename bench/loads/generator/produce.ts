/**
 * Produces as fast as the broker responds, with a fixed number of in-flight requests per
 * connection.
 */
import { sumOf } from "../../../lib/collections/sum.ts";
import { sleep } from "../../../tests/support/sleep.ts";
import { Histogram } from "../../histogram.ts";
import { produceFrames, requireProduced } from "./frames.ts";
import { RawConnection } from "./raw_connection.ts";
import type { ProduceResult, ProduceSpec } from "./spec.ts";

const BYTES_PER_MB = 1_000_000;

/** `index.interval.bytes`. */
const INDEX_INTERVAL_BYTES = 4096;

export async function produce(spec: ProduceSpec): Promise<ProduceResult> {
  const { connections, partitionsPerRequest, recordBytes, recordsPerBatch } = spec;
  const frames = await produceFrames(spec, partitionsPerRequest);
  const sockets = await Promise.all(
    Array.from({ length: connections }, () => RawConnection.connect(spec.producePort ?? spec.port)),
  );
  // Each partition is written by one connection, unless there are more connections than requests.
  const framesBySocket = sockets.map((_, i) => {
    const assigned = frames.filter((_, j) => j % connections === i);
    return assigned.length > 0 ? assigned : [frames[i % frames.length]];
  });
  const batchBytes = recordBytes * recordsPerBatch;
  const batchesPerRequest = Math.min(partitionsPerRequest, spec.topics.length * spec.partitions);
  const requestBytes = batchesPerRequest * batchBytes;
  const times = sendsUntilIndexed(batchBytes);
  await Promise.all(sockets.map((socket, i) => sendEach(socket, framesBySocket[i], times)));
  const startMs = performance.now() + spec.warmupSeconds * 1000;
  const bytesPerMs = (spec.megabytesPerSecondMax ?? Infinity) * BYTES_PER_MB / 1000;
  const pace = {
    inFlight: spec.inFlight,
    intervalMs: requestBytes * connections / bytesPerMs,
    startMs,
    endMs: startMs + spec.seconds * 1000,
  };
  const latencies = new Histogram();
  const counts = await Promise.all(
    sockets.map((socket, i) => keepBusy(socket, framesBySocket[i], pace, latencies)),
  );
  for (const socket of sockets) socket.close();
  const requestsPerSecond = sumOf(counts, ({ measured }) => measured) / spec.seconds;
  const requests = sumOf(counts, ({ sent }) => sent) +
    times * framesBySocket.flat().length;
  return {
    requestsPerSecond,
    megabytesPerSecond: requestsPerSecond * requestBytes / BYTES_PER_MB,
    p99Ms: latencies.at(0.99) / 1000,
    totalBytes: requests * requestBytes,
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

interface Pace {
  readonly inFlight: number;
  /** The minimum average time between the requests of a connection. */
  readonly intervalMs: number;
  readonly startMs: number;
  readonly endMs: number;
}

/** Counts all requests, and the responses that were received between `startMs` and `endMs`. */
async function keepBusy(
  socket: RawConnection,
  frames: readonly Uint8Array[],
  { inFlight, intervalMs, startMs, endMs }: Pace,
  latencies: Histogram,
): Promise<{ sent: number; measured: number }> {
  const firstMs = performance.now();
  let sent = 0;
  const sentMs = new Float64Array(inFlight);
  const sendNext = () => {
    sentMs[sent % inFlight] = performance.now();
    return socket.send(frames[sent++ % frames.length]);
  };
  for (let i = 0; i < inFlight; i++) await sendNext();
  let measured = 0;
  for (let received = 0; received < sent; received++) {
    requireProduced(await socket.receive());
    const nowMs = performance.now();
    if (nowMs >= startMs && nowMs < endMs) {
      measured++;
      latencies.record((nowMs - sentMs[received % inFlight]) * 1000);
    }
    if (nowMs >= endMs) continue;
    const earlyMs = firstMs + sent * intervalMs - nowMs;
    if (earlyMs > 0) await sleep(earlyMs);
    await sendNext();
  }
  return { sent, measured };
}

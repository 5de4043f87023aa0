/** A connection over an in-memory transport, whose requests the test completes. */
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { HeartbeatResponse } from "../../protocol/messages/12_heartbeat.ts";
import { BufferPool } from "../network/buffer_pool.ts";
import { Client } from "../network/client.ts";
import { Connection, type Outcome } from "../network/connection.ts";
import { RequestBuffers } from "../network/request_buffers.ts";
import type { RequestTimes } from "../network/response.ts";
import { FakeTransport } from "./fake_transport.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";

export const PRODUCE = 0;
export const OTHER = 3;

/** Builds a request with only an API key, a version and a correlation ID. */
export function request(key: number, correlationId: number, size = 8): Uint8Array {
  const bytes = new Uint8Array(4 + size);
  const view = new DataView(bytes.buffer);
  view.setInt32(0, size);
  view.setInt16(4, key);
  view.setInt32(8, correlationId);
  return bytes;
}

export function responseTo(correlationId: number): Outcome {
  return {
    message: HeartbeatResponse,
    version: 0,
    headerVersion: 0,
    correlationId,
    body: {},
  };
}

/** Builds a response with `bytes` of records. */
export function largeResponseTo(correlationId: number, bytes: number): Outcome {
  const records = new Uint8Array(bytes);
  return {
    message: FetchResponse,
    version: 4,
    headerVersion: 0,
    correlationId,
    body: { responses: [{ topic: "t", partitions: [{ partitionIndex: 0, records }] }] },
  };
}

/** A request that the connection has dispatched, and that the test must complete. */
interface DispatchedRequest {
  readonly id: number;
  respond(outcome?: Outcome): void;
  fail(error: Error): void;
}

/**
 * Runs a connection. If `process` returns undefined, the request is added to `dispatched` for the
 * test to complete.
 */
export function connect(
  process?: (id: number, client: Client) => Outcome | Promise<Outcome> | undefined,
  { mayPipeline = true, unacknowledged = 0, noResponseTimes }: {
    unacknowledged?: number;
    mayPipeline?: boolean;
    noResponseTimes?: RequestTimes;
  } = {},
) {
  const wire = new FakeTransport();
  const logger = new LogRecorder();
  const clock = new ManualClock();
  const client = new Client("10.0.0.7", 1234, "PLAINTEXT", "broker");
  client.requestBytesMax = 1 << 20;
  const inputPool = new RequestBuffers(1 << 24);
  const outputPool = new BufferPool(1 << 20);
  const dispatched: DispatchedRequest[] = [];
  const connection = new Connection({
    transport: wire,
    client,
    process: (frame, start) => {
      const id = new DataView(frame.buffer, frame.byteOffset).getInt32(start + 4);
      const outcome = process?.(id, client);
      if (outcome !== undefined) return outcome;
      return new Promise((resolve, reject) => {
        const respond = (outcome: Outcome = responseTo(id)) => resolve(outcome);
        dispatched.push({ id, respond, fail: reject });
      });
    },
    inputPool,
    outputPool,
    mayPipeline: () => mayPipeline,
    unacknowledged: () => unacknowledged,
    noResponseTimes,
    clock,
    logger,
  });
  const ended = connection.run();
  return { wire, logger, clock, client, inputPool, outputPool, dispatched, connection, ended };
}

/** Runs pending microtasks. */
export async function flushMicrotasks(): Promise<void> {
  for (let i = 0; i < 200; i++) await Promise.resolve();
}

export const ids = (dispatched: readonly DispatchedRequest[]) => dispatched.map(({ id }) => id);

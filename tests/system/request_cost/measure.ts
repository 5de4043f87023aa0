/**
 * Measures what requests cost, as counts. A burst is handled in microtasks, so no timer of the node
 * runs during a measurement. Byte limits must hold for unoptimized code, which allocates the most.
 */
import { createProcessor } from "../../../broker/dispatch/dispatcher.ts";
import { BufferPool } from "../../../broker/network/buffer_pool.ts";
import { Client } from "../../../broker/network/client.ts";
import { Connection } from "../../../broker/network/connection.ts";
import { RequestBuffers } from "../../../broker/network/request_buffers.ts";
import { FakeTransport } from "../../../broker/testing/fake_transport.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { concatenate } from "../../../lib/bytes.ts";
import type { FileHandle } from "../../../lib/fs/files.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import type { TestBroker } from "../../support/test_broker.ts";

const ROUNDS = 21;

// The runtime has no public promise hook. This one cannot be removed and slows promises down, so
// these tests have a separate directory, and with it a separate isolate.
let promisesCreated = 0;
Reflect.get(Deno, Reflect.get(Deno, "internal")).core.setPromiseHooks(() => promisesCreated++);

export class CountingFiles extends MemoryFiles {
  logWrites = 0;

  override openExisting(path: string): FileHandle {
    const file = super.openExisting(path);
    if (!path.endsWith(".log")) return file;
    const writeAt = file.writeAt.bind(file);
    file.writeAt = (bytes, position) => {
      this.logWrites++;
      writeAt(bytes, position);
    };
    return file;
  }
}

class CountingTransport extends FakeTransport {
  reads = 0;
  private responsesLeft = 0;
  private onResponses = () => {};

  /** Resolves when `count` responses have been written. */
  exchange(requests: Uint8Array, count: number): Promise<void> {
    this.responsesLeft = count;
    this.deliver(requests);
    return new Promise((resolve) => this.onResponses = resolve);
  }

  override read(target: Uint8Array): Promise<number | null> {
    this.reads++;
    return super.read(target);
  }

  override write(bytes: Uint8Array): Promise<number> {
    // Each response is shorter than 64 KiB, and no write splits one.
    for (let at = 0; at < bytes.length; at += 4 + (bytes[at + 2] << 8) + bytes[at + 3]) {
      this.responsesLeft--;
    }
    if (this.responsesLeft === 0) this.onResponses();
    return super.write(bytes);
  }
}

const withSize = (frame: Uint8Array): Uint8Array =>
  concatenate([Uint8Array.of(0, 0, frame.length >> 8, frame.length), frame]);

export interface Cost {
  /** The system calls of the whole burst. */
  readonly calls: { readonly reads: number; readonly logWrites: number; readonly sends: number };
  readonly bytesPerRequest: number;
  readonly promisesPerRequest: number;
}

/** Returns the median costs of a burst of `count` requests, which excludes first use and garbage collections. */
export async function costOfBurst(
  node: TestBroker,
  files: CountingFiles,
  count: number,
  nextRequest: () => Uint8Array,
): Promise<Cost> {
  const transport = new CountingTransport();
  const ended = new Connection({
    transport,
    client: new Client("127.0.0.1", 1234, "PLAINTEXT", "broker"),
    process: createProcessor(node.broker["services"]),
    inputPool: new RequestBuffers(1 << 26),
    outputPool: new BufferPool(1 << 20),
    mayPipeline: () => true,
    clock: systemClock,
    logger: node.logger,
  }).run();
  const medianIncrease = async (counter: () => number) => {
    const increases: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const burst = concatenate(Array.from({ length: count }, () => withSize(nextRequest())));
      const before = counter();
      await transport.exchange(burst, count);
      increases.push(counter() - before);
    }
    return increases.sort((a, b) => a - b)[ROUNDS >> 1];
  };
  const calls = {
    reads: await medianIncrease(() => transport.reads),
    logWrites: await medianIncrease(() => files.logWrites),
    sends: await medianIncrease(() => transport.writes.length),
  };
  const bytes = await medianIncrease(() => Deno.memoryUsage().heapUsed);
  const promises = await medianIncrease(() => promisesCreated);
  transport.end();
  await ended;
  return { calls, bytesPerRequest: bytes / count, promisesPerRequest: promises / count };
}

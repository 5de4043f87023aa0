/** The entry point of a batch thread, which runs jobs from shared memory until it is stopped. */
import { inNextIteration } from "../../../lib/async/clock.ts";
import { retainLargeOutputBuffer } from "../../../lib/compression/output_buffer.ts";
import { guardOpIds } from "../../../lib/os/op_id_guard.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { runBatchJob } from "./batch_job.ts";
import {
  type JobSlot,
  JobSlots,
  type ThreadMessage,
  type ThreadStart,
  toRejection,
} from "./job_slots.ts";

/** The thread's own event loop must run periodically, because it finalizes native buffers. */
const JOBS_PER_ITERATION = 32;

const scope = globalThis as unknown as {
  onmessage: ((event: MessageEvent) => void) | null;
  postMessage(message: ThreadMessage, transfer?: Transferable[]): void;
  close(): void;
};

function receive<T>(): Promise<T> {
  return new Promise((resolve) => scope.onmessage = ({ data }) => resolve(data));
}

function requestBatch({ index }: JobSlot): Promise<Uint8Array> {
  scope.postMessage({ kind: "input", slot: index });
  return receive();
}

/** Returns null if the slot contains the entire result. */
function run(slot: JobSlot, largeBatch: Uint8Array | null): ThreadMessage {
  const startMs = performance.now();
  try {
    const { records, sealed } = runBatchJob(slot.readJob(largeBatch));
    if (records instanceof KafkaError) {
      (largeBatch?.buffer as ArrayBuffer | undefined)?.transfer(0); // Frees it immediately.
      return { kind: "rejected", slot: slot.index, rejection: toRejection(records) };
    }
    const output = slot.writeResult(records, sealed);
    return output === null ? null : { kind: "output", slot: slot.index, output };
  } catch (error) {
    return { kind: "failed", slot: slot.index, error: String(error) };
  } finally {
    slot.workMs = performance.now() - startMs;
  }
}

async function serve({ memory, stop }: ThreadStart): Promise<void> {
  retainLargeOutputBuffer();
  const slots = new JobSlots(memory);
  const stopFlag = new Int32Array(stop);
  scope.postMessage({ kind: "ready" });
  for (let jobs = 1;; jobs++) {
    const slot = slots.claim(stopFlag);
    if (slot === null) return scope.close();
    const message = run(slot, slot.hasBatch ? null : await requestBatch(slot));
    if (message?.kind === "output") scope.postMessage(message, [message.output.buffer]);
    else if (message !== null || slots.complete(slot)) scope.postMessage(message);
    if (jobs % JOBS_PER_ITERATION === 0) await new Promise<void>(inNextIteration);
  }
}

guardOpIds();
// A rejection is reported to the event loop as an error of this worker.
receive<ThreadStart>().then(serve);

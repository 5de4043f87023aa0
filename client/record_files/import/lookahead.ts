/** Holds back the first items of a file, so that the import can inspect them before it writes. */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import type { ReadItem } from "../types.ts";

const ITEMS_MAX = 8_192;
const INPUT_BYTES_MAX = 8 * 1024 * 1024;

/** A live input is not held back for longer than this after its first record. */
export const LOOKAHEAD_MS_MAX = 2_000;

export interface LookaheadOptions {
  readonly clock: Clock;
  readonly bytesRead: () => number;
  /** Returns true once it needs no more items. */
  readonly inspect: (item: ReadItem) => boolean;
  /** Called at the end of the inspection. If it fails, the source is closed. */
  readonly onInspected: () => Promise<void>;
}

/**
 * Resolves to the same items as `source`, once the first ones have been inspected. An error of the source
 * follows the items that precede it. It is no generator, which would slow down every later item.
 */
export async function lookAhead(
  source: AsyncIterable<ReadItem>,
  { clock, bytesRead, inspect, onInspected }: LookaheadOptions,
): Promise<AsyncIterable<ReadItem>> {
  const items = source[Symbol.asyncIterator]();
  /** The last read may not have settled, have failed or have reached the end. */
  const reads: Promise<IteratorResult<ReadItem>>[] = [];
  const timeout = Promise.withResolvers<null>();
  let timer: Timer | undefined;
  let isUnfinished = false;
  while (reads.length < ITEMS_MAX && bytesRead() < INPUT_BYTES_MAX) {
    reads.push(items.next());
    // The caller receives a failure in its order.
    const next = await Promise.race([reads.at(-1)!, timeout.promise]).catch(() => null);
    isUnfinished = next === null;
    if (next === null || next.done || inspect(next.value)) break;
    timer ??= clock.schedule(LOOKAHEAD_MS_MAX, () => timeout.resolve(null));
  }
  timer?.cancel();
  reads.reverse();
  const close = async (): Promise<IteratorResult<ReadItem>> => {
    // Closing would wait for a read in progress, and a live input may never complete it.
    if (!isUnfinished || reads.length === 0) await items.return?.();
    return { done: true, value: undefined };
  };
  await onInspected().catch(async (error) => {
    await close();
    throw error;
  });
  return {
    [Symbol.asyncIterator]: () => ({ next: () => reads.pop() ?? items.next(), return: close }),
  };
}

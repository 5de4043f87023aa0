/** Passes records or batches to a handler. */
import { traces } from "../diagnostics.ts";
import type { Consumption } from "./consumption.ts";
import type { AnyRecord } from "./record_decoder.ts";
import { Turn } from "./turn.ts";

type Input = AnyRecord | AnyRecord[];
export type Handler = (input: Input, signal: AbortSignal) => unknown;

/** Resolves once delivery stops. Handlers may still be running then. `size` is null for single records. */
export async function runHandler(
  consumption: Consumption,
  handler: Handler,
  concurrency: number,
  size: number | null,
): Promise<void> {
  for (;;) {
    const partition = await consumption.scheduler.acquire(concurrency);
    if (partition === null) return;
    const turn = new Turn(consumption, partition);
    const handle = traces.handle.hasSubscribers ? traced(consumption, turn, handler) : handler;
    consumption.watch(consumption.callBack(handleTurn, turn, handle, size));
  }
}

function traced(
  { context: { clientId }, settings: { group } }: Consumption,
  turn: Turn,
  handler: Handler,
): Handler {
  return (input, signal) => {
    const records = Array.isArray(input) ? input : [input];
    return traces.handle.run(
      { clientId, group, ...turn.partition.id, records },
      () => handler(input, signal),
    );
  };
}

async function handleTurn(turn: Turn, handler: Handler, size: number | null): Promise<void> {
  const { signal } = turn.partition.loss;
  try {
    for (;;) {
      const input = size === null ? turn.next() : turn.nextBatch(size);
      if (input === null) break;
      const result = handler(input, signal) as PromiseLike<unknown> | undefined;
      if (typeof result?.then === "function") await result;
    }
  } catch (cause) {
    turn.fail(cause);
  }
  await turn.end();
}

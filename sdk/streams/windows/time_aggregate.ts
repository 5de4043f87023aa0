import type { TimeWindows } from "../api.d.ts";
import { type Forward, message, type Operator, type OperatorContext } from "../model/plan.ts";
import { type AggregateSpec, WindowLifecycle } from "./window_lifecycle.ts";

export type TimeAggregateSpec = AggregateSpec<TimeWindows>;

/** Aggregates tumbling or hopping windows. A record is reported as late, once, if any of its windows has closed. */
export function createTimeAggregate(
  spec: TimeAggregateSpec,
  context: OperatorContext,
  outputs: readonly Forward[],
): Operator {
  const { sizeMs, advanceMs } = spec.windows;
  const lifecycle = new WindowLifecycle(spec, context, outputs);
  const { store, codecs } = lifecycle;

  /** Returns the start of the first window that starts after `time`. */
  function startAfter(time: number): number {
    return time < 0 ? 0 : time - time % advanceMs + advanceMs;
  }

  return lifecycle.operator((record, key) => {
    const firstStart = startAfter(record.timestamp - sizeMs);
    const firstOpenStart = Math.max(firstStart, startAfter(lifecycle.closeTime));
    if (firstOpenStart > firstStart) context.drop("late");
    for (let start = firstOpenStart; start <= record.timestamp; start += advanceMs) {
      const stored = store.get(key, start, 0);
      const previous = stored === undefined ? spec.initial() : codecs.value.decode(stored.value);
      const aggregate = spec.add(previous, record.value, record.key);
      const timestamp = Math.max(record.timestamp, stored?.timestamp ?? 0);
      const window = { start, end: start + sizeMs };
      lifecycle.update(
        key,
        start,
        0,
        message(record.key, aggregate, timestamp, record.headers, window),
      );
    }
  });
}

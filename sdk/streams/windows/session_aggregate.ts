import type { SessionWindows } from "../api.d.ts";
import { type Forward, message, type Operator, type OperatorContext } from "../model/plan.ts";
import type { WindowEntry } from "../model/stores.ts";
import { NO_HEADERS } from "./record_headers.ts";
import { type AggregateSpec, WindowLifecycle } from "./window_lifecycle.ts";

export interface SessionAggregateSpec extends AggregateSpec<SessionWindows> {
  merge(left: unknown, right: unknown, key: unknown): unknown;
}

/** Aggregates sessions. A closed session is never merged, so each record is part of one final result at most. */
export function createSessionAggregate(
  spec: SessionAggregateSpec,
  context: OperatorContext,
  outputs: readonly Forward[],
): Operator {
  const { gapMs } = spec.windows;
  const lifecycle = new WindowLifecycle(spec, context, outputs);
  const { store, codecs } = lifecycle;

  /** A key's open sessions are more than a gap apart, so a record reaches two at most, and they start in order. */
  function sessionsNear(key: Uint8Array, timestamp: number): WindowEntry[] {
    const near: WindowEntry[] = [];
    const from = Math.max(timestamp - gapMs, lifecycle.closedThrough + 1);
    for (const session of store.fetch(key, from, Infinity)) {
      if (session.tag > timestamp + gapMs) break;
      near.push(session);
    }
    return near;
  }

  return lifecycle.operator((record, key) => {
    const near = sessionsNear(key, record.timestamp);
    const start = Math.min(record.timestamp, near[0]?.tag ?? Infinity);
    const end = Math.max(record.timestamp, near.at(-1)?.time ?? 0);
    // Kafka accepts a record exactly at the close time, as a session that is final immediately.
    if (end < lifecycle.closeTime) return context.drop("late");

    let aggregate = spec.initial();
    for (const session of near) {
      aggregate = spec.merge(aggregate, codecs.value.decode(session.value), record.key) ?? null;
      // Kafka retracts a session even if its bounds stay the same, unless it is a single instant.
      if (start !== end) lifecycle.retract(session, record.key);
    }
    aggregate = spec.add(aggregate, record.value, record.key);
    lifecycle.update(
      key,
      end,
      start,
      message(record.key, aggregate, end, NO_HEADERS, { start, end }),
    );
  });
}

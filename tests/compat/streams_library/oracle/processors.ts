/** The custom processors of a case. `OracleProcessor.java` has the same ones. */
import type {
  KeyValueStore,
  ProcessorContext,
  StreamRecord,
} from "../../../../sdk/streams/api.d.ts";
import type { Processor, Schedule } from "./case.ts";
import { compute, hash, select, type Value } from "./functions.ts";

type Context = ProcessorContext<string | null, Value>;
type InputRecord = StreamRecord<string | null, Value>;
type Entries = KeyValueStore<string, NonNullable<Value>>;

/** The number of records that `limit` forwards. It ends a cycle through a topic. */
const LIMIT_RECORDS = 8;

export class CaseProcessor {
  private received = 0;

  constructor(
    private readonly id: string,
    private readonly spec: Processor,
    private readonly context: Context,
    private readonly store: Entries | undefined,
  ) {
    this.startTimers(false);
  }

  process(record: InputRecord): void {
    if (this.received++ === 0) this.startTimers(true);
    const { key, value } = record;
    if (this.spec.type === "rewrite") this.rewrite(record);
    else if (this.spec.type === "limit") {
      if (this.received <= LIMIT_RECORDS) this.context.forward(key, value);
    } else if (key !== null && this.store !== undefined) {
      const previous = this.store.get(key) ?? null;
      if (value === null) this.store.delete(key);
      else this.store.set(key, value);
      if (this.spec.type === "swap") this.context.forward(key, previous);
    }
  }

  /** Shows the clocks and the timestamp, and changes the key, the timestamp and the headers. */
  private rewrite({ key, value, timestamp, headers }: InputRecord): void {
    const { id, context } = this;
    const clocks = compute("concat", id, value, timestamp, context.streamTime, context.wallClock);
    context.forward(select("sometimesNull", id, value, key), clocks, {
      timestamp: Math.max(0, timestamp + hash(`${id}${value}`) % 9 - 4),
      headers: [...headers, { key: id, value: null }],
    });
  }

  private startTimers(isLazy: boolean): void {
    this.spec.timers.forEach((schedule, index) => {
      if (schedule.isLazy === isLazy) this.startTimer(schedule, index);
    });
  }

  private startTimer({ interval, clock, calls }: Schedule, index: number): void {
    let called = 0;
    const timer = this.context.schedule(interval, clock, (timestamp) => {
      if (++called === calls) timer.cancel();
      const tick = compute("concat", this.id, index, timestamp, this.context.streamTime);
      this.context.forward("a", tick);
      if (this.spec.type === "buffer" && this.store !== undefined) this.drain(this.store, called);
    });
  }

  /** Every second call drains only a range of keys. */
  private drain(store: Entries, called: number): void {
    for (const [key, value] of store.entries(called % 2 === 0 ? { from: "a\0", to: "b" } : {})) {
      store.delete(key);
      this.context.forward(key, value);
    }
  }
}

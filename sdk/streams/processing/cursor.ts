import type { DroppedRecord } from "../api.d.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { ProcessingError } from "../model/errors.ts";

/** What a task is executing. An exception leaves it unchanged, so it then names the operator that threw. */
export class Cursor {
  operator = "";
  /** The topic of the input record; null in a timer. */
  topic: string | null = null;
  offset = -1;
  /** The place of the current output in the order of all tasks (ADR 47). */
  orderTime = 0;

  /** After `mapAsync`, `streamTime` is the task's stream time as of the input record. */
  constructor(readonly partition: number, public streamTime: number) {}

  get source(): DroppedRecord["source"] {
    const { topic, partition, offset } = this;
    return topic === null ? null : { topic, partition, offset };
  }

  moveTo(operator: string, topic: string | null, offset: number): void {
    this.operator = operator;
    this.topic = topic;
    this.offset = offset;
  }

  /** `advice` is a sentence that says how to fix the failure. */
  failure(cause: unknown, advice?: string): ProcessingError {
    const { operator, topic, partition, offset } = this;
    const location = topic === null
      ? `in partition ${partition}`
      : `at offset ${offset} of topic "${topic}", partition ${partition}`;
    const message = `${operator} failed ${location}: ${messageOf(cause)}`;
    const text = advice === undefined ? message : `${message.replace(/\.$/, "")}. ${advice}`;
    return new ProcessingError(text, operator, this.source, cause);
  }
}

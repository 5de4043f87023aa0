/**
 * The events that a group member reports, regardless of its client library. It prints one line per
 * event to standard output: `TIME EVENT DATA`, where TIME is Unix time in microseconds.
 *
 * - `started PID`: the process to kill
 * - `assigned PARTITION,...`: added to its assignment
 * - `revoked PARTITION,...`: released after committing the consumed offsets
 * - `lost PARTITION,...`: lost without a chance to commit
 * - `record PARTITION OFFSET ID`: consumed a record
 * - `committed PARTITION:OFFSET,...`: the broker acknowledged a commit
 * - `failed TEXT`: a transient failure
 * - `left`: left the group gracefully
 *
 * A member commits every few hundred records or 250 ms, and before it releases partitions. It
 * leaves the group when it reads a line or EOF on standard input.
 */

export type MemberEvent =
  & { readonly at: number }
  & (
    | { readonly type: "started"; readonly pid: number }
    | { readonly type: "assigned" | "revoked" | "lost"; readonly partitions: readonly number[] }
    | {
      readonly type: "record";
      readonly partition: number;
      readonly offset: number;
      readonly id: number;
    }
    | { readonly type: "committed"; readonly offsets: Offsets }
    | { readonly type: "failed"; readonly text: string }
    | { readonly type: "left" }
  );

/** Offsets by partition. */
export type Offsets = ReadonlyMap<number, number>;

/** A line is not a valid event. */
export class EventError extends Error {
  override name = "EventError";
}

/** Throws `EventError` if the line is invalid. */
export function parseEvent(line: string): MemberEvent {
  const [time, type, ...data] = line.split(" ");
  const at = Number(time);
  if (!Number.isSafeInteger(at)) {
    throw new EventError(`invalid timestamp in ${JSON.stringify(line)}`);
  }
  switch (type) {
    case "record": {
      const [partition, offset, id] = data.map(Number);
      return { at, type, partition, offset, id };
    }
    case "assigned":
    case "revoked":
    case "lost":
      return { at, type, partitions: data[0].split(",").map(Number) };
    case "committed":
      return { at, type, offsets: new Map(data[0].split(",").map(parseOffset)) };
    case "started":
      return { at, type, pid: Number(data[0]) };
    case "failed":
      return { at, type, text: data.join(" ") };
    case "left":
      return { at, type };
    default:
      throw new EventError(`unknown event in ${JSON.stringify(line)}`);
  }
}

function parseOffset(text: string): [partition: number, offset: number] {
  const [partition, offset] = text.split(":").map(Number);
  return [partition, offset];
}

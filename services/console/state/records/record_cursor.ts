/** The `next` cursor of record pages: a direction, and a position in each partition. */
import type { TopicImage } from "../../../host.ts";
import { ConsoleError } from "../../http/console_error.ts";

/** An offset, or a timestamp that could not be resolved yet because the partition was unavailable. */
export type CursorPosition = number | { readonly time: number };

/** The end of a partition whose end offset is not known yet. Offsets are clamped to the log. */
export const LOG_END = Number.MAX_SAFE_INTEGER;

export interface Cursor {
  readonly isForward: boolean;
  readonly positions: ReadonlyMap<number, CursorPosition>;
}

function positionText(position: CursorPosition): string {
  if (typeof position !== "number") return `t${position.time}`;
  return position === LOG_END ? "end" : String(position);
}

/** Such as `newest~0.120~1.end` or `oldest~0.120~1.t1767225600000`. */
export function formatCursor({ isForward, positions }: Cursor): string {
  const parts = Array.from(
    positions,
    ([partition, at]) => `${partition}.${positionText(at)}`,
  );
  return [isForward ? "oldest" : "newest", ...parts].join("~");
}

/** Throws `ConsoleError`. */
export function parseCursor(text: string, { partitions }: TopicImage): Cursor {
  const [direction, ...parts] = text.split("~");
  const matches = parts.map((part) => /^(\d{1,9})\.(?:end|(t?)(\d{1,16}))$/.exec(part));
  const isKnown = (match: RegExpExecArray | null) => partitions[Number(match?.[1])] !== undefined;
  if (!/^(?:oldest|newest)$/.test(direction) || parts.length === 0 || !matches.every(isKnown)) {
    const message =
      "after: Invalid cursor for this topic. Use the `next` value of the previous page.";
    throw new ConsoleError(404, "RESOURCE_NOT_FOUND", message, "after");
  }
  const positions = new Map<number, CursorPosition>();
  for (const match of matches) {
    const value = Math.min(Number(match![3] ?? LOG_END), LOG_END);
    positions.set(Number(match![1]), match![2] === "t" ? { time: value } : value);
  }
  return { isForward: direction === "oldest", positions };
}

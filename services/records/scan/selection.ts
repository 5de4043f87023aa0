/** Individual records that a search, an export or a replay is limited to. */
import type { RecordRange } from "../../console/api/searches.ts";

/** The selected offsets of each partition, in ascending order. */
export type Selection = ReadonlyMap<number, readonly number[]>;

export function selectionOf(records: RecordRange["records"]): Selection | undefined {
  if (records === undefined) return undefined;
  const selection = new Map<number, number[]>();
  for (const [partition, positions] of Map.groupBy(records, ({ partition }) => partition)) {
    selection.set(partition, positions.map(({ offset }) => Number(offset)).sort((a, b) => a - b));
  }
  return selection;
}

/** The first selected offset at or after `offset`, or Infinity. Without a selection, all offsets count. */
export function nextSelected(
  selection: Selection | undefined,
  partition: number,
  offset: number,
): number {
  if (selection === undefined) return offset;
  return selection.get(partition)?.find((each) => each >= offset) ?? Infinity;
}

/** The last selected offset at or before `offset`, or -Infinity. */
export function previousSelected(
  selection: Selection | undefined,
  partition: number,
  offset: number,
): number {
  if (selection === undefined) return offset;
  return selection.get(partition)?.findLast((each) => each <= offset) ?? -Infinity;
}

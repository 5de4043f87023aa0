/**
 * The cells that fail although a node could handle them. They are counted separately. The damage that
 * no design can detect is listed in `docs/internals/testing.md`.
 */

interface KnownGap {
  readonly cells: RegExp;
  /** Any other problem still fails the cell. */
  readonly symptom: RegExp;
}

const KNOWN_GAPS: readonly KnownGap[] = [
  // The node exits without recording its log end offset. It then rebuilds the log from the object
  // store, and does not report the records that came after both the last checkpoint and upload.
  {
    cells: /^single\/running\/(tiered|__consumer_offsets|__share_group_state)\/directory\/deleted/,
    symptom: /the consumer is stuck at 78|group 39 is -1/,
  },
  // Fetches report the loss, but the new log ignores the checkpointed log start offset.
  { cells: /^single\/\w+\/plain\/directory\/deleted/, symptom: /the log start offset is 0/ },
];

export function isKnownGap(cell: string, problem: string): boolean {
  return KNOWN_GAPS.some(({ cells, symptom }) => cells.test(cell) && symptom.test(problem));
}

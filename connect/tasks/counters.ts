/** The counters of one task. The comments name the corresponding metrics of Kafka Connect. */

export interface TaskCounters {
  /** Records read from the source or from Kafka (`source-record-poll-total`, `sink-record-read-total`). */
  recordsRead: number;
  /** Records committed to Kafka or passed to the sink (`source-record-write-total`, `sink-record-send-total`). */
  recordsWritten: number;
  /** Records that a transform dropped. */
  recordsFiltered: number;
  /** Bad records (`total-record-errors`). */
  recordErrors: number;
  /** Bad records that were tolerated, including dead letters (`total-records-skipped`). */
  recordsSkipped: number;
  /** Records that were written to the dead-letter topic. */
  deadLetters: number;
  /** `total-retries`. */
  retries: number;
  /** Committed transactions or offset commits. */
  commits: number;
  /** The records that a sink has yet to read, or null if that is unknown. */
  lagRecords: number | null;
  /** Unix time in milliseconds, or null if there was none. */
  lastCommitMs: number | null;
  lastErrorMs: number | null;
}

export function newCounters(): TaskCounters {
  return {
    recordsRead: 0,
    recordsWritten: 0,
    recordsFiltered: 0,
    recordErrors: 0,
    recordsSkipped: 0,
    deadLetters: 0,
    retries: 0,
    commits: 0,
    lagRecords: null,
    lastCommitMs: null,
    lastErrorMs: null,
  };
}

/** Lets a caller withdraw a record from a producer, and find out whether it may have been written. */

export interface SendTicket {
  /** Set by the caller. Afterward, the record is sent only if it is already in doubt. */
  isCanceled: boolean;
  /** Set by the producer while an attempt may have written the record. */
  isInDoubt: boolean;
  /** Set by the producer once the record is queued. */
  partition: number | null;
}

/** The record is not in the current topic, and a new producer must select its partition. */
export class TopicRecreatedError extends Error {
  override name = "TopicRecreatedError";
}

/** Ends the attempts for a batch because of its canceled records. */
export class BatchCanceledError extends Error {
  override name = "BatchCanceledError";
}

/** A batch in doubt must be resent unchanged for as long as any caller waits, so that it is deduplicated. */
export function throwIfCanceled(records: readonly { readonly ticket?: SendTicket }[]): void {
  const isCanceled = records[0].ticket?.isInDoubt
    ? records.every(({ ticket }) => ticket?.isCanceled)
    : records.some(({ ticket }) => ticket?.isCanceled);
  if (isCanceled) throw new BatchCanceledError("the record was canceled");
}

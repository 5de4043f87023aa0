/** The format of a dead letter (KIP-1191). All header values are text. */
import type { DeadLetterRange } from "../../../coordinator/share/dead_letter_sink.ts";
import { DeadLetterHeader } from "../../../protocol/dead_letter_headers.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";

const encoder = new TextEncoder();

const TOPIC = encoder.encode(DeadLetterHeader.TOPIC);
const PARTITION = encoder.encode(DeadLetterHeader.PARTITION);
const OFFSET = encoder.encode(DeadLetterHeader.OFFSET);
const GROUP = encoder.encode(DeadLetterHeader.GROUP);
const DELIVERY_COUNT = encoder.encode(DeadLetterHeader.DELIVERY_COUNT);
const MESSAGE = encoder.encode(DeadLetterHeader.MESSAGE);
const TOPIC_ID = encoder.encode(DeadLetterHeader.TOPIC_ID);
const COPY_OMITTED = encoder.encode(DeadLetterHeader.COPY_OMITTED);

const MESSAGES = {
  rejected: encoder.encode("Offset rejected by client."),
  exhausted: encoder.encode("Offset delivery count exceeded the threshold."),
};

/** Upper bounds on the bytes that a record and a header take besides their contents. */
const RECORD_OVERHEAD_BYTES = 32;
const HEADER_OVERHEAD_BYTES = 10;

/** Why a dead letter lacks the copy that its group is configured to include. */
export type Omission = "deleted" | "encrypted" | "too-large";

/** The parts of the original record that are copied. */
export type Content = Required<Pick<RecordInput, "key" | "value" | "headers">>;

export interface Origin {
  readonly groupId: string;
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/** Returns an upper bound on the size of a record in a batch. */
export function sizeOf({ key, value, headers }: Content): number {
  return headers.reduce(
    (sum, [name, data]) => sum + HEADER_OVERHEAD_BYTES + name.length + (data?.length ?? 0),
    RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0),
  );
}

/**
 * `copy` is null if the group does not copy records. The original headers come first, so that the
 * last header of each name is the broker's.
 */
export function deadLetter(
  { groupId, topic, topicId, partition }: Origin,
  offset: number,
  { deliveryCount, cause }: DeadLetterRange,
  copy: Content | Omission | null,
): Content {
  const text = (value: string | number) => encoder.encode(String(value));
  const headers: Content["headers"] = [
    [TOPIC, text(topic)],
    [PARTITION, text(partition)],
    [OFFSET, text(offset)],
    [GROUP, text(groupId)],
    [DELIVERY_COUNT, text(deliveryCount)],
    [MESSAGE, MESSAGES[cause]],
    [TOPIC_ID, text(topicId)],
  ];
  if (copy === null) return { key: null, value: null, headers };
  if (typeof copy !== "string") return { ...copy, headers: copy.headers.concat(headers) };
  return { key: null, value: null, headers: [...headers, [COPY_OMITTED, text(copy)]] };
}

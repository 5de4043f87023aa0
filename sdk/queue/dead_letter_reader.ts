/** Converts a record of the dead-letter topic for `Queue.deadLetters`. */
import { SHARE_HEADERS, shareOrigin } from "../../client/dead_letters.ts";
import { DeadLetterHeader } from "../../protocol/dead_letter_headers.ts";
import type { Record } from "../../protocol/records/read.ts";
import type { Codec, DeadLetter } from "./api.d.ts";
import { positionOf, textOf, withStoredId } from "./jobs.ts";

/** Invalid data is a common cause of dead letters, so it must not end the listing. */
function decodeData<T>(
  value: Uint8Array | null,
  codec: Codec<T>,
): Pick<DeadLetter<T>, "data" | "dataError"> {
  if (value === null) return { data: undefined, dataError: "The dead letter has no value" };
  try {
    return { data: codec.decode(value), dataError: null };
  } catch (error) {
    return { data: undefined, dataError: String(error) };
  }
}

export function toDeadLetter<T>(letter: Record, codec: Codec<T>): DeadLetter<T> {
  const { topic, partition, offset } = shareOrigin(letter.headers)!;
  const headers = new Map(letter.headers.map(([name, value]) => [textOf(name)!, textOf(value)]));
  const failure = (name: string) => headers.get(name) ?? null;
  // A view would keep the whole page in memory.
  const value = letter.value && new Uint8Array(letter.value);
  return withStoredId({
    ...positionOf(topic, partition, offset),
    key: textOf(letter.key),
    headers: Object.fromEntries([...headers].filter(([name]) => !SHARE_HEADERS.test(name))),
    value,
    ...decodeData(value, codec),
    error: {
      message: failure(DeadLetterHeader.MESSAGE) ?? "",
      name: failure(DeadLetterHeader.EXCEPTION),
      stack: failure(DeadLetterHeader.STACK_TRACE),
    },
    deliveryCount: Number(failure(DeadLetterHeader.DELIVERY_COUNT)) || null,
    failedAt: letter.timestamp,
  });
}

/** A sink cannot fetch a masked topic, but a dead letter from one can be stored in any topic (ADR 19). */
import { originTopics } from "../../client/dead_letters.ts";
import type { Record as KafkaRecord } from "../../protocol/records/read.ts";
import { FatalError } from "../data/errors.ts";

const TOPIC_LENGTH_MAX = 249;

/** Throws `FatalError` if one of the records of `topic` came from a topic that is masked for the connector. */
export async function requireUnmaskedOrigins(
  topic: string,
  records: readonly KafkaRecord[],
  isMasked: (topic: string) => Promise<boolean>,
): Promise<void> {
  const checked = new Set<string>();
  for (const { headers, offset } of records) {
    if (headers.length === 0) continue;
    for (const origin of originTopics(headers)) {
      if (checked.has(origin) || origin.length > TOPIC_LENGTH_MAX) continue;
      checked.add(origin);
      if (!await isMasked(origin)) continue;
      throw new FatalError(
        `the dead letter at offset ${offset} of ${topic} has masked fields (takhin.mask.fields), and a ` +
          "sink cannot mask them; add the connector to takhin.mask.exempt.connectors",
      );
    }
  }
}

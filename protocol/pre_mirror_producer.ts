/** The error with which a promoted topic rejects a producer ID that one of the source's producers may have too. */
import { KafkaError } from "./errors.ts";

/** POLICY_VIOLATION has other causes, so Takhin's producers match this text. It must not change. */
const CAUSE = "was issued before mirroring started";

export function preMirrorProducerError(topic: string, producerId: number): KafkaError {
  return new KafkaError(
    "POLICY_VIOLATION",
    `Cannot write to the promoted topic ${topic}, because producer ID ${producerId} ${CAUSE}. ` +
      "Restart the producer.",
  );
}

/** If so, nothing was appended, and a new producer ID will be accepted. */
export function isPreMirrorProducerError(error: unknown): boolean {
  return error instanceof KafkaError && error.errorName === "POLICY_VIOLATION" &&
    error.message.includes(CAUSE);
}

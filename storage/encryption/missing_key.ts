/** An encryption key that is needed to read or write records is not configured. */
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";

export class MissingKeyError extends KafkaError {
  override name = "MissingKeyError";

  constructor(errorName: ErrorName, readonly keyId: string | null, message: string) {
    super(errorName, `${message}; add the key to takhin.encryption.keys.file`);
  }

  /** The error for producers. It is not retriable, so they fail and show the message. */
  static forWrite(): MissingKeyError {
    const message = "The topic is encrypted, but this broker has no encryption key";
    return new MissingKeyError("UNKNOWN_SERVER_ERROR", null, message);
  }

  /**
   * The error for consumers. All clients pass this code to the application, which can keep polling.
   * They silently retry other codes, or treat them as corruption to skip.
   */
  static forRead(keyId: string): MissingKeyError {
    const message = `Records are encrypted with key ${keyId}, which this broker does not have`;
    return new MissingKeyError("TOPIC_AUTHORIZATION_FAILED", keyId, message);
  }
}

/** A request that fails because of masking or encryption keys, not because of ACLs. The message includes the fix. */
import { KafkaError } from "../../protocol/errors.ts";

export class ReadDeniedError extends KafkaError {
  override name = "ReadDeniedError";

  constructor(message: string) {
    super("TOPIC_AUTHORIZATION_FAILED", message);
  }

  /** `subject` names the topic or the record. */
  static masked(subject: string): ReadDeniedError {
    return new ReadDeniedError(
      `${subject} has masked fields (takhin.mask.fields), and this API cannot mask them. Read it ` +
        "through the console API, or use a role that takhin.mask.exempt.role exempts.",
    );
  }
}

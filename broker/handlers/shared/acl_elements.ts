/** The first check of the ACL APIs: no element may be `UNKNOWN`. */
import { CloseConnectionError } from "../../network/connection.ts";

/** The code of `UNKNOWN` in all of Kafka's ACL enumerations. */
const UNKNOWN = 0;

/**
 * Closes the connection if a resource type, pattern type, operation or permission type is
 * `UNKNOWN`. Kafka treats such a request as malformed and sends no response.
 */
export function requireKnownElements(api: string, codes: readonly number[]): void {
  if (codes.includes(UNKNOWN)) {
    throw new CloseConnectionError(`${api} request contains UNKNOWN elements`);
  }
}

/** Recognizes other protocols from the four bytes that a Kafka client reads as the response size. */

/** The ASCII letters `HTTP`. */
const HTTP_STATUS_LINE = 0x48545450;

/** A TLS alert record (type 21) of major version 3. */
const TLS_ALERT = 0x1503;

/** Describes the server and the fix, to follow its address in a message. Null if the size has no such meaning. */
export function foreignResponse(size: number): string | null {
  if (size === HTTP_STATUS_LINE) {
    return "is an HTTP port, such as the console's; use the port of a Kafka listener, usually 9092";
  }
  if (size >>> 16 === TLS_ALERT) return "expects TLS; set security.protocol to SSL or SASL_SSL";
  return null;
}

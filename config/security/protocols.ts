/** Kafka's security protocols, and what they require of a client. */

/** Their IDs in the protocol. */
export const SECURITY_PROTOCOLS: Readonly<Record<string, number>> = {
  PLAINTEXT: 0,
  SSL: 1,
  SASL_PLAINTEXT: 2,
  SASL_SSL: 3,
};

/** Whether a security protocol uses TLS. */
export const hasTls = (protocol: number): boolean =>
  protocol === SECURITY_PROTOCOLS.SSL || protocol === SECURITY_PROTOCOLS.SASL_SSL;

/** Whether a security protocol uses SASL. */
export const hasSasl = (protocol: number): boolean =>
  protocol === SECURITY_PROTOCOLS.SASL_PLAINTEXT || protocol === SECURITY_PROTOCOLS.SASL_SSL;

/** Whether a listener with this protocol and `ssl.client.auth` admits no anonymous client. */
export function requiresLogin(protocol: number, clientAuth: string | null | undefined): boolean {
  return hasSasl(protocol) || (hasTls(protocol) && clientAuth?.toLowerCase() === "required");
}

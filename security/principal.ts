/** The identity of a client, as used by ACLs, quotas and the audit log. */

export interface Principal {
  /** Usually `User`. API keys and ACLs from other systems may use other types. */
  readonly type: string;
  readonly name: string;
  /**
   * Set if the client authenticated with a delegation token. It then cannot create more tokens
   * (KIP-48).
   */
  readonly byToken?: true;
  /**
   * The expiry of the client certificate, as Unix time in milliseconds, if one was used to
   * authenticate.
   */
  readonly certificateExpiresMs?: number;
}

/** The principal of unauthenticated clients. */
export const ANONYMOUS: Principal = { type: "User", name: "ANONYMOUS" };

export const userNamed = (name: string): Principal => ({ type: "User", name });

/** Formats a principal as `User:alice`. */
export const principalText = ({ type, name }: Principal) => `${type}:${name}`;

/** Parses `type:name`. Returns null if the text is malformed. */
export function parsePrincipal(text: string): Principal | null {
  const colon = text.indexOf(":");
  if (colon < 1 || colon === text.length - 1) return null;
  return { type: text.slice(0, colon), name: text.slice(colon + 1) };
}

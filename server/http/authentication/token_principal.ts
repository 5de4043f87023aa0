/** The principal of an OAuth token over HTTP (ADR 79). */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { PRINCIPAL_CLAIM_KEY } from "../../../config/security/token_roles.ts";
import { type Principal, userNamed } from "../../../security/principal.ts";
import {
  type AuthenticatedIdentity,
  SaslAuthenticationError,
} from "../../../security/sasl/exchange.ts";
import { readSubject, TokenError } from "../../../security/sasl/tokens.ts";

/**
 * A user may be able to choose the claim's value, and the node cannot know the subjects of all
 * applications. The prefix keeps that value from naming an application or any other user of the cluster.
 */
const NAME_PREFIX = "sso/";

/**
 * Only a token without the claim keeps the listener's principal. Throws `SaslAuthenticationError`
 * if the claim is invalid, because the listener's principal would escape the ACLs that deny the user.
 */
export function httpPrincipalOf(
  { principal, claims = {} }: AuthenticatedIdentity,
  config: BrokerConfig,
): Principal {
  const claim = config.text(PRINCIPAL_CLAIM_KEY);
  if (claim === null || !Object.hasOwn(claims, claim)) return principal;
  try {
    return userNamed(NAME_PREFIX + readSubject(claims, claim));
  } catch (error) {
    if (!(error instanceof TokenError)) throw error;
    throw new SaslAuthenticationError(`${PRINCIPAL_CLAIM_KEY}: ${error.message}`);
  }
}

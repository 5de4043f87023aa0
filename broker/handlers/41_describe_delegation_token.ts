/**
 * API 41, DescribeDelegationToken: returns the tokens that the caller owns, requested, renews or may
 * describe (KIP-48, KIP-373).
 */
import { filterInSteps, mapInSteps, setInSteps } from "../../lib/async/steps.ts";
import type { DelegationToken } from "../../cluster/image/access.ts";
import { tokenHmac, tokenSecret } from "../../cluster/controller/delegation_tokens.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeDelegationToken } from "../../protocol/messages/41_describe_delegation_token.ts";
import { parsePrincipal, principalText } from "../../security/principal.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { tokenRequestError } from "../authentication/token_requests.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { Access } from "../authorization/access.ts";

const nameOf = (text: string) => {
  const { type, name } = parsePrincipal(text) ?? { type: "", name: text };
  return { principalType: type, principalName: name };
};

function describeToken(token: DelegationToken, secret: string) {
  const requester = nameOf(token.requester);
  return {
    ...nameOf(token.owner),
    tokenRequesterPrincipalType: requester.principalType,
    tokenRequesterPrincipalName: requester.principalName,
    issueTimestamp: token.issueTimestamp,
    expiryTimestamp: token.expirationTimestamp,
    maxTimestamp: token.maxTimestamp,
    tokenId: token.tokenId,
    hmac: tokenHmac(secret, token.tokenId),
    renewers: token.renewers.map(nameOf),
  };
}

export const describeDelegationToken = apiHandler({
  api: DescribeDelegationToken,
  async handle({ owners }, context) {
    const { services: { image, config }, client: { principal } } = context;
    const errorCode = tokenRequestError(context);
    if (errorCode !== null) return { errorCode, tokens: [] };
    const secret = tokenSecret(config);
    if (secret === null) return { errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, tokens: [] };
    const requestedOwners = owners === null ? null : await inSteps(
      context,
      setInSteps(
        owners.values().map(({ principalType: type, principalName: name }) =>
          principalText({ type, name })
        ),
      ),
    );
    const access = Access.of(DescribeDelegationToken.name, context);
    const isListed = (token: DelegationToken) => {
      const users = [token.owner, token.requester, ...token.renewers];
      if (
        requestedOwners !== null &&
        !users.some((user) => requestedOwners.has(user))
      ) {
        return false;
      }
      return users.includes(principalText(principal)) || access === null ||
        access.permitsQuietly("DESCRIBE", "DELEGATION_TOKEN", token.tokenId) ||
        access.permitsQuietly("DESCRIBE_TOKENS", "USER", token.owner);
    };
    const tokens = await inSteps(context, filterInSteps(image.delegationTokens.values(), isListed));
    return {
      errorCode: ErrorCode.NONE,
      tokens: await inSteps(context, mapInSteps(tokens, (token) => describeToken(token, secret))),
    };
  },
  failed: ({ code }) => ({ errorCode: code, tokens: [] }),
});

/** Requests about delegation tokens (KIP-48): who may ask at all, and what becomes of a token that is shown. */
import type { TokenAsker } from "../../cluster/controller/delegation_tokens.ts";
import type { ControllerContext, Decision } from "../../cluster/controller/operation.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type {
  RenewDelegationToken,
  RenewDelegationTokenResponse,
} from "../../protocol/messages/39_renew_delegation_token.ts";
import type { Api, Decoded, Fields, Message } from "../../protocol/schema/schema.ts";
import { ANONYMOUS, principalText } from "../../security/principal.ts";
import { type ApiHandler, apiHandler, type RequestContext } from "../dispatch/api_handler.ts";

/**
 * The error for somebody who may not ask for tokens at all: who has not proved who he is, or did so by a
 * token. Null for others.
 */
export function tokensRefused({ client: { principal } }: RequestContext): number | null {
  const isNobody = principalText(principal) === principalText(ANONYMOUS);
  return isNobody || principal.byToken ? ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED : null;
}

/** Both requests that change a token have this answer. */
type ChangeFields = typeof RenewDelegationToken.response.fields;

/** The answer to a change of a token that was not made. */
const unchanged = (errorCode: number) => ({ errorCode, expiryTimestampMs: -1 });

/** The handler of a request that has the controller change when a token expires. */
export function tokenChange<Q extends Fields>(
  api: Api<Q, ChangeFields>,
  decide: (
    request: Decoded<Message<Q>>,
    asker: TokenAsker,
    state: ControllerContext,
  ) => Decision<RenewDelegationTokenResponse>,
): ApiHandler {
  return apiHandler({
    api,
    forwards: "all",
    handle(request, context) {
      const { services: { controller, clock }, client: { principal } } = context;
      const refused = tokensRefused(context);
      if (refused !== null) return unchanged(refused);
      const asker = { principal, nowMs: clock.now() };
      return controller.decide((state) => decide(request, asker, state));
    },
    failed: ({ code }) => unchanged(code),
  });
}

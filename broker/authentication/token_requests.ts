/** Logic shared by the delegation token APIs (KIP-48). */
import type { TokenRequester } from "../../cluster/controller/delegation_tokens.ts";
import type { ControllerContext, ControllerResult } from "../../cluster/controller/operation.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type {
  RenewDelegationToken,
  RenewDelegationTokenResponse,
} from "../../protocol/messages/39_renew_delegation_token.ts";
import type { Api, Decoded, Fields, Message } from "../../protocol/schema/schema.ts";
import { ANONYMOUS, principalText } from "../../security/principal.ts";
import { type ApiHandler, apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import type { Steps } from "../../lib/async/steps.ts";

/**
 * Returns the error code if the client is anonymous or has authenticated with a token, and so may
 * not use these APIs. Otherwise returns null.
 */
export function tokenRequestError({ client: { principal } }: RequestContext): number | null {
  const isAnonymous = principalText(principal) === principalText(ANONYMOUS);
  return isAnonymous || principal.byToken ? ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED : null;
}

/** RenewDelegationToken and ExpireDelegationToken have the same response fields. */
type ChangeFields = typeof RenewDelegationToken.response.fields;

/** The response if the token was not changed. */
const unchanged = (errorCode: number) => ({ errorCode, expiryTimestampMs: -1 });

/** Creates the handler for a request that changes a token's expiry time on the controller. */
export function tokenExpiryHandler<Q extends Fields>(
  api: Api<Q, ChangeFields>,
  decide: (
    request: Decoded<Message<Q>>,
    caller: TokenRequester,
    state: ControllerContext,
  ) => Steps<ControllerResult<RenewDelegationTokenResponse>>,
): ApiHandler {
  return apiHandler({
    api,
    forwards: "all",
    handle(request, context) {
      const { services: { controller, clock }, client: { principal } } = context;
      const errorCode = tokenRequestError(context);
      if (errorCode !== null) return unchanged(errorCode);
      const caller = { principal, nowMs: clock.now() };
      return controller.submit((state) => decide(request, caller, state));
    },
    failed: ({ code }) => unchanged(code),
  });
}

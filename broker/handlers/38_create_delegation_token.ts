/** API 38, CreateDelegationToken: decided by the controller (KIP-48, KIP-373). */
import { createToken, noToken, tokenOwner } from "../../cluster/controller/delegation_tokens.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  CreateDelegationToken,
  type CreateDelegationTokenRequest,
  type CreateDelegationTokenResponse,
} from "../../protocol/messages/38_create_delegation_token.ts";
import { principalText } from "../../security/principal.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { tokensRefused } from "../authentication/token_requests.ts";
import { Access } from "../authorization/access.ts";

/** From it on the answer tells who asked (KIP-373). */
const REQUESTER_VERSION = 3;

/** The controller writes all renewers in one record, without yielding. */
const RENEWERS_MAX = 1000;

/** The answer without what clients of earlier versions do not know. */
function fit(answer: CreateDelegationTokenResponse, { version }: RequestContext) {
  if (version >= REQUESTER_VERSION) return answer;
  const { tokenRequesterPrincipalType: _type, tokenRequesterPrincipalName: _name, ...rest } =
    answer;
  return rest;
}

function refusal(
  errorCode: number,
  request: CreateDelegationTokenRequest,
  context: RequestContext,
) {
  const { principal } = context.client;
  const owner = tokenOwner(request, principal);
  return fit({
    errorCode,
    principalType: owner.type,
    principalName: owner.name,
    tokenRequesterPrincipalType: principal.type,
    tokenRequesterPrincipalName: principal.name,
    ...noToken,
  }, context);
}

export const createDelegationToken = apiHandler({
  api: CreateDelegationToken,
  forwards: "all",
  async handle(request, context) {
    const { services: { controller, clock }, client: { principal } } = context;
    const refused = tokensRefused(context);
    if (refused !== null) return refusal(refused, request, context);
    if (request.renewers.length > RENEWERS_MAX) {
      return refusal(ErrorCode.INVALID_REQUEST, request, context);
    }
    const owner = principalText(tokenOwner(request, principal));
    const access = Access.of(CreateDelegationToken.name, context);
    const mayAsk = owner === principalText(principal) || access === null ||
      access.permits("CREATE_TOKENS", "USER", owner);
    if (!mayAsk) {
      return refusal(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED, request, context);
    }
    const asker = { principal, nowMs: clock.now() };
    return fit(await controller.decide((state) => createToken(request, asker, state)), context);
  },
  failed: ({ code }, request, context) => refusal(code, request, context),
});

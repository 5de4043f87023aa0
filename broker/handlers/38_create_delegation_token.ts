/** API 38, CreateDelegationToken: handled by the controller (KIP-48, KIP-373). */
import { createToken, NO_TOKEN, tokenOwner } from "../../cluster/controller/delegation_tokens.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  CreateDelegationToken,
  type CreateDelegationTokenRequest,
  type CreateDelegationTokenResponse,
} from "../../protocol/messages/38_create_delegation_token.ts";
import { principalText } from "../../security/principal.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { tokenRequestError } from "../authentication/token_requests.ts";
import { Access } from "../authorization/access.ts";

/** The first version whose response includes the token requester (KIP-373). */
const REQUESTER_VERSION = 3;

/** The controller writes all renewers in one record, without yielding. */
const RENEWERS_MAX = 1000;

/** Removes the fields that older versions do not have. */
function forVersion(response: CreateDelegationTokenResponse, { version }: RequestContext) {
  if (version >= REQUESTER_VERSION) return response;
  const { tokenRequesterPrincipalType: _type, tokenRequesterPrincipalName: _name, ...rest } =
    response;
  return rest;
}

function errorResponse(
  errorCode: number,
  request: CreateDelegationTokenRequest,
  context: RequestContext,
) {
  const { principal } = context.client;
  const owner = tokenOwner(request, principal);
  return forVersion({
    errorCode,
    principalType: owner.type,
    principalName: owner.name,
    tokenRequesterPrincipalType: principal.type,
    tokenRequesterPrincipalName: principal.name,
    ...NO_TOKEN,
  }, context);
}

export const createDelegationToken = apiHandler({
  api: CreateDelegationToken,
  forwards: "all",
  async handle(request, context) {
    const { services: { controller, clock }, client: { principal } } = context;
    const errorCode = tokenRequestError(context);
    if (errorCode !== null) return errorResponse(errorCode, request, context);
    if (request.renewers.length > RENEWERS_MAX) {
      return errorResponse(ErrorCode.INVALID_REQUEST, request, context);
    }
    const owner = principalText(tokenOwner(request, principal));
    const access = Access.of(CreateDelegationToken.name, context);
    const isAuthorized = owner === principalText(principal) || access === null ||
      access.permits("CREATE_TOKENS", "USER", owner);
    if (!isAuthorized) {
      return errorResponse(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED, request, context);
    }
    const caller = { principal, nowMs: clock.now() };
    return forVersion(
      await controller.submit((state) => createToken(request, caller, state)),
      context,
    );
  },
  failed: ({ code }, request, context) => errorResponse(code, request, context),
});

/** Delegation tokens (KIP-48) as the controller decides them: made, renewed, ended, and swept once they expire. */
import { createHmac } from "node:crypto";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from "../../protocol/messages/38_create_delegation_token.ts";
import type {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from "../../protocol/messages/39_renew_delegation_token.ts";
import type {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from "../../protocol/messages/40_expire_delegation_token.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { type Principal, principalText } from "../../security/principal.ts";
import type { DelegationToken } from "../image/access.ts";
import type { ControllerContext, Decision } from "./operation.ts";

/** Who asks, and when, in milliseconds since 1970. */
export interface TokenAsker {
  readonly principal: Principal;
  readonly nowMs: number;
}

/** Told with every error, where an answer has times. */
const NO_TIME = -1;

/** What proves that somebody has a token: a signature of its id. */
export function tokenHmac(secret: string, tokenId: string): Uint8Array {
  return new Uint8Array(createHmac("sha512", secret).update(tokenId).digest());
}

const isExpired = ({ maxTimestamp, expirationTimestamp }: DelegationToken, nowMs: number) =>
  maxTimestamp < nowMs || expirationTimestamp < nowMs;

/** Whose token it will be: the asker's own, unless another owner is named. */
export function tokenOwner(
  { ownerPrincipalType, ownerPrincipalName }: CreateDelegationTokenRequest,
  asker: Principal,
): Principal {
  return ownerPrincipalName
    ? { type: ownerPrincipalType ?? "", name: ownerPrincipalName }
    : { type: asker.type, name: asker.name };
}

export function createToken(
  request: CreateDelegationTokenRequest,
  { principal, nowMs }: TokenAsker,
  { config, random }: ControllerContext,
): Decision<CreateDelegationTokenResponse> {
  const owner = tokenOwner(request, principal);
  const told = {
    principalType: owner.type,
    principalName: owner.name,
    tokenRequesterPrincipalType: principal.type,
    tokenRequesterPrincipalName: principal.name,
  };
  const fail = (errorCode: number) => ({
    records: [],
    response: { ...told, errorCode, ...noToken },
  });
  const secret = config.text("delegation.token.secret.key");
  if (secret === null) return fail(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED);
  if (request.renewers.some(({ principalType }) => principalType !== "User")) {
    return fail(ErrorCode.INVALID_PRINCIPAL_TYPE);
  }
  const longestMs = config.number("delegation.token.max.lifetime.ms");
  const { maxLifetimeMs } = request;
  const maxTimestampMs = nowMs +
    (maxLifetimeMs > 0 ? Math.min(longestMs, maxLifetimeMs) : longestMs);
  const periodMs = config.number("delegation.token.expiry.time.ms");
  const expiryTimestampMs = Math.min(maxTimestampMs, nowMs + periodMs);
  const tokenId = randomUuid(random);
  const record = metadataRecord("DelegationTokenRecord", 0, {
    owner: principalText(owner),
    requester: principalText(principal),
    renewers: request.renewers.map(({ principalType: type, principalName: name }) =>
      principalText({ type, name })
    ),
    issueTimestamp: nowMs,
    maxTimestamp: maxTimestampMs,
    expirationTimestamp: expiryTimestampMs,
    tokenId,
  });
  const hmac = tokenHmac(secret, tokenId);
  return {
    records: [record],
    response: {
      ...told,
      errorCode: ErrorCode.NONE,
      issueTimestampMs: nowMs,
      expiryTimestampMs,
      maxTimestampMs,
      tokenId,
      hmac,
    },
  };
}

/** What an answer has in place of a token. */
export const noToken = {
  issueTimestampMs: NO_TIME,
  expiryTimestampMs: NO_TIME,
  maxTimestampMs: NO_TIME,
  tokenId: "",
  hmac: new Uint8Array(),
} as const;

/** The token that somebody has shown, or the error that he gets. */
function findToken(
  hmac: Uint8Array,
  { principal }: TokenAsker,
  { image, config }: ControllerContext,
): DelegationToken | number {
  const secret = config.text("delegation.token.secret.key");
  if (secret === null) return ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED;
  const shown = hmac.toBase64();
  const token = [...image.delegationTokens.values()].find(({ tokenId }) =>
    tokenHmac(secret, tokenId).toBase64() === shown
  );
  if (token === undefined) return ErrorCode.DELEGATION_TOKEN_NOT_FOUND;
  const asker = principalText(principal);
  const mayRenew = token.owner === asker || token.renewers.includes(asker);
  return mayRenew ? token : ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH;
}

const refused = (errorCode: number) => ({
  records: [],
  response: { errorCode, expiryTimestampMs: NO_TIME },
});

/** Has a token expire at another time. */
function withExpiry(token: DelegationToken, expiryMs: number) {
  const expiryTimestampMs = Math.min(token.maxTimestamp, expiryMs);
  const data = { ...token, expirationTimestamp: expiryTimestampMs };
  return {
    records: [metadataRecord("DelegationTokenRecord", 0, data)],
    response: { errorCode: ErrorCode.NONE, expiryTimestampMs },
  };
}

export function renewToken(
  { hmac, renewPeriodMs }: RenewDelegationTokenRequest,
  asker: TokenAsker,
  context: ControllerContext,
): Decision<RenewDelegationTokenResponse> {
  const token = findToken(hmac, asker, context);
  if (typeof token === "number") return refused(token);
  if (isExpired(token, asker.nowMs)) return refused(ErrorCode.DELEGATION_TOKEN_EXPIRED);
  const longestMs = context.config.number("delegation.token.expiry.time.ms");
  const periodMs = renewPeriodMs > 0 ? Math.min(longestMs, renewPeriodMs) : longestMs;
  return withExpiry(token, asker.nowMs + periodMs);
}

export function expireToken(
  { hmac, expiryTimePeriodMs }: ExpireDelegationTokenRequest,
  asker: TokenAsker,
  context: ControllerContext,
): Decision<ExpireDelegationTokenResponse> {
  const token = findToken(hmac, asker, context);
  if (typeof token === "number") return refused(token);
  const { nowMs } = asker;
  if (expiryTimePeriodMs < 0) {
    const { tokenId } = token;
    return {
      records: [metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId })],
      response: { errorCode: ErrorCode.NONE, expiryTimestampMs: nowMs },
    };
  }
  if (isExpired(token, nowMs)) return refused(ErrorCode.DELEGATION_TOKEN_EXPIRED);
  return withExpiry(token, nowMs + expiryTimePeriodMs);
}

/** Removes tokens that have expired. */
export function sweepTokens(nowMs: number, { image }: ControllerContext): Decision<void> {
  const records: MetadataRecord[] = [];
  for (const token of image.delegationTokens.values()) {
    const { tokenId } = token;
    if (!isExpired(token, nowMs)) continue;
    records.push(metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId }));
  }
  return { records, response: undefined };
}

/** API 39, RenewDelegationToken: handled by the controller (KIP-48). */
import { renewToken } from "../../cluster/controller/delegation_tokens.ts";
import { RenewDelegationToken } from "../../protocol/messages/39_renew_delegation_token.ts";
import { tokenExpiryHandler } from "../authentication/token_requests.ts";

export const renewDelegationToken = tokenExpiryHandler(RenewDelegationToken, renewToken);

/** API 40, ExpireDelegationToken: handled by the controller (KIP-48). */
import { expireToken } from "../../cluster/controller/delegation_tokens.ts";
import { ExpireDelegationToken } from "../../protocol/messages/40_expire_delegation_token.ts";
import { tokenExpiryHandler } from "../authentication/token_requests.ts";

export const expireDelegationToken = tokenExpiryHandler(ExpireDelegationToken, expireToken);

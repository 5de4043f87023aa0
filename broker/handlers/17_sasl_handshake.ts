/**
 * API 17, SaslHandshake, on a connection that needs no authentication. See
 * `authentication/authentication_gate.ts` for SASL connections.
 */
import { ErrorCode } from "../../protocol/errors.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const saslHandshake = apiHandler({
  api: SaslHandshake,
  handle: () => ({ errorCode: ErrorCode.ILLEGAL_SASL_STATE }),
  failed: ({ code }) => ({ errorCode: code }),
});

/** API 17, SaslHandshake, where there is nothing to log in for: see `login/login_gate.ts` for the others. */
import { ErrorCode } from "../../protocol/errors.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const saslHandshake = apiHandler({
  api: SaslHandshake,
  handle: () => ({ errorCode: ErrorCode.ILLEGAL_SASL_STATE }),
  failed: ({ code }) => ({ errorCode: code }),
});

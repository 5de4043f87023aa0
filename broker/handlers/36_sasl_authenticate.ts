/**
 * API 36, SaslAuthenticate, when no authentication is in progress. See
 * `authentication/authentication_gate.ts` for the SASL exchange.
 */
import { errorMessage, KafkaError } from "../../protocol/errors.ts";
import { SaslAuthenticate } from "../../protocol/messages/36_sasl_authenticate.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const saslAuthenticate = apiHandler({
  api: SaslAuthenticate,
  handle() {
    throw new KafkaError(
      "ILLEGAL_SASL_STATE",
      "SaslAuthenticate request received after successful authentication",
    );
  },
  failed: ({ code, message }) => ({
    errorCode: code,
    errorMessage: message ?? errorMessage(code),
  }),
});

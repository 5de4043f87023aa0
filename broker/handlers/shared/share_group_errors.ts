/** The feature check and the error formats of the share group APIs 76, 77 and 90-92. */
import { ErrorCode, errorMessage, KafkaError } from "../../../protocol/errors.ts";
import type { Failure, RequestContext } from "../../dispatch/api_handler.ts";

export interface ErrorFields {
  readonly errorCode: number;
  readonly errorMessage: string;
}

/** Throws UNSUPPORTED_VERSION if `share.version` is 0. */
export function requireShareGroups({ services }: RequestContext): void {
  if (!services.groups.isShareProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
}

/** Kafka gives no details of a denial in these APIs. */
export function detailOf({ code, message }: Failure): string | null {
  const isDenial = code === ErrorCode.GROUP_AUTHORIZATION_FAILED ||
    code === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return isDenial ? null : message;
}

/** Uses the code's default message if there are no details. */
export function errorFields(code: number, detail: string | null = null): ErrorFields {
  return { errorCode: code, errorMessage: detail ?? errorMessage(code) };
}

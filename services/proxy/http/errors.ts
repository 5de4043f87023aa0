/** The REST proxy's error responses: an HTTP status, Confluent's error code, and a message. */
import { isRetriableError } from "../../../client/cluster.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";

/** The status and default error code of a well-formed but semantically invalid request. */
const UNPROCESSABLE = 422;

export class HttpError extends Error {
  override name = "HttpError";

  constructor(readonly status: number, readonly code: number, message: string) {
    super(message);
  }

  /**
   * Returns the JSON body. In a streamed response the HTTP status is already sent, so a 422 error
   * uses the status as its code and moves the specific code into the message.
   */
  body(inStream = false) {
    const { status, code, message } = this;
    return inStream && status === UNPROCESSABLE
      ? { error_code: status, message: `Error: ${code} : ${message}` }
      : { error_code: code, message };
  }
}

/** The default message is the one for an unknown path. */
export function notFound(message = "HTTP 404 Not Found"): HttpError {
  return new HttpError(404, 404, message);
}

export function badRequest(reason: string): HttpError {
  return new HttpError(400, 400, `Bad Request: ${reason}`);
}

/** The body is malformed, or one of its fields has the wrong type. */
export function badBody(reason: string): HttpError {
  return new HttpError(400, 400, reason);
}

/** The body is well-formed but violates a constraint. */
export function unprocessable(message: string, code = UNPROCESSABLE): HttpError {
  return new HttpError(UNPROCESSABLE, code, message);
}

/** The v2 error for a missing body. API v3 uses `payloadError`. */
export function missingBody(): HttpError {
  return unprocessable("The body must not be null (was null)");
}

export function payloadError(reason: string): HttpError {
  return unprocessable(`Payload error. ${reason}`, 42206);
}

export function partitionNotFound(): HttpError {
  return new HttpError(404, 40402, "Partition not found.");
}

/** The topic or partition of a produce request does not exist. `subject` must end with "is". */
export function notInMetadata(subject: string): HttpError {
  return new HttpError(404, 40401, `${subject} not present in metadata.`);
}

/** An unknown field is reported differently in a record stream than in a regular body. */
class UnknownField extends HttpError {
  constructor(private readonly field: string) {
    super(UNPROCESSABLE, UNPROCESSABLE, `Unrecognized field: ${field}`);
  }

  override body(inStream = false) {
    if (!inStream) return super.body();
    return { error_code: 400, message: `Unrecognized field "${this.field}"` };
  }
}

export function unknownField(name: string): HttpError {
  return new UnknownField(name);
}

const BAD_REQUEST = [400, 40002] as const;
const UNAUTHENTICATED = [401, 40101] as const;
const FORBIDDEN = [403, 40301] as const;
const UNKNOWN_TOPIC = [404, 40403] as const;
const RETRIABLE = [500, 50003] as const;
const FAILED = [500, 50002] as const;

const KAFKA_ERROR_STATUSES: Partial<Record<ErrorName, readonly [status: number, code: number]>> = {
  SASL_AUTHENTICATION_FAILED: UNAUTHENTICATED,
  ILLEGAL_SASL_STATE: UNAUTHENTICATED,
  UNSUPPORTED_SASL_MECHANISM: UNAUTHENTICATED,
  TOPIC_AUTHORIZATION_FAILED: FORBIDDEN,
  GROUP_AUTHORIZATION_FAILED: FORBIDDEN,
  CLUSTER_AUTHORIZATION_FAILED: FORBIDDEN,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: FORBIDDEN,
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: FORBIDDEN,
  BROKER_NOT_AVAILABLE: [503, 50302],
  INVALID_REPLICATION_FACTOR: BAD_REQUEST,
  MESSAGE_TOO_LARGE: [413, 413],
  SECURITY_DISABLED: BAD_REQUEST,
  UNSUPPORTED_VERSION: BAD_REQUEST,
  INVALID_PARTITIONS: BAD_REQUEST,
  INVALID_REQUEST: BAD_REQUEST,
  UNKNOWN_SERVER_ERROR: BAD_REQUEST,
  UNKNOWN_TOPIC_OR_PARTITION: UNKNOWN_TOPIC,
  UNKNOWN_TOPIC_ID: UNKNOWN_TOPIC,
  POLICY_VIOLATION: BAD_REQUEST,
  TOPIC_ALREADY_EXISTS: BAD_REQUEST,
  INVALID_CONFIG: BAD_REQUEST,
  INVALID_TOPIC_EXCEPTION: BAD_REQUEST,
  TOPIC_DELETION_DISABLED: BAD_REQUEST,
  THROTTLING_QUOTA_EXCEEDED: [429, 42901],
};

function fromKafkaError(error: KafkaError): HttpError {
  const fallback = isRetriableError(error) ? RETRIABLE : FAILED;
  const [status, code] = KAFKA_ERROR_STATUSES[error.errorName] ?? fallback;
  const isUnknown = error.errorName === "UNKNOWN_TOPIC_OR_PARTITION";
  const message = isUnknown ? "This server does not host this topic-partition." : error.message;
  return new HttpError(status, code, message);
}

/** Maps an error to its HTTP response, or returns null if the error is unexpected. */
export function httpErrorOf(error: unknown): HttpError | null {
  if (error instanceof HttpError) return error;
  if (error instanceof BodyAbortedError) return badRequest(error.message);
  if (error instanceof KafkaError) return fromKafkaError(error);
  // The only other retriable error is a lost connection to another node.
  if (isRetriableError(error)) return new HttpError(...RETRIABLE, (error as Error).message);
  return null;
}

export function internalError(): HttpError {
  return new HttpError(500, 500, "Internal Server Error");
}

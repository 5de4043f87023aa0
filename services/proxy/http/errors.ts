/** What the REST proxy answers where something fails: a status, a code that clients know, and a sentence. */
import { mayPass } from "../../../client/cluster.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";

/** The status and the code of a request that is understood, but says something that cannot be. */
const UNPROCESSABLE = 422;

export class HttpError extends Error {
  override name = "HttpError";

  constructor(readonly status: number, readonly code: number, message: string) {
    super(message);
  }

  /** As it is told: a stream of answers, whose status is sent already, has only the status as the code. */
  body(inStream = false) {
    const { status, code, message } = this;
    return inStream && status === UNPROCESSABLE
      ? { error_code: status, message: `Error: ${code} : ${message}` }
      : { error_code: code, message };
  }
}

/** Where an address leads to nothing, the sentence is HTTP's own. */
export function notFound(message = "HTTP 404 Not Found"): HttpError {
  return new HttpError(404, 404, message);
}

export function badRequest(why: string): HttpError {
  return new HttpError(400, 400, `Bad Request: ${why}`);
}

/** The body is JSON, but a part of it is of the wrong kind. */
export function badBody(why: string): HttpError {
  return new HttpError(400, 400, why);
}

/** The body has the right form, but may not be so. */
export function unprocessable(message: string, code = UNPROCESSABLE): HttpError {
  return new HttpError(UNPROCESSABLE, code, message);
}

/** Version 2 says it so where a body is needed; version 3 has `payloadError`. */
export function missingBody(): HttpError {
  return unprocessable("The body must not be null (was null)");
}

export function payloadError(why: string): HttpError {
  return unprocessable(`Payload error. ${why}`, 42206);
}

export function partitionNotFound(): HttpError {
  return new HttpError(404, 40402, "Partition not found.");
}

/** Something is not known to whoever writes to it: `what` ends with "is". */
export function notInMetadata(what: string): HttpError {
  return new HttpError(404, 40401, `${what} not present in metadata.`);
}

/** A field that there is not is another error for records of a stream than for a body. */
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

const OF_KAFKA: Partial<Record<ErrorName, readonly [status: number, code: number]>> = {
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

function ofKafka(error: KafkaError): HttpError {
  const own = mayPass(error) ? RETRIABLE : FAILED;
  const [status, code] = OF_KAFKA[error.errorName] ?? own;
  const isUnknown = error.errorName === "UNKNOWN_TOPIC_OR_PARTITION";
  const message = isUnknown ? "This server does not host this topic-partition." : error.message;
  return new HttpError(status, code, message);
}

/** What a failure is to whoever asks; null for one that nobody expects. */
export function httpErrorOf(error: unknown): HttpError | null {
  if (error instanceof HttpError) return error;
  if (error instanceof BodyAbortedError) return badRequest(error.message);
  if (error instanceof KafkaError) return ofKafka(error);
  // What else may pass is a lost connection to another node.
  if (mayPass(error)) return new HttpError(...RETRIABLE, (error as Error).message);
  return null;
}

export function internalError(): HttpError {
  return new HttpError(500, 500, "Internal Server Error");
}

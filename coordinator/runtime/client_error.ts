/** Maps log errors to the errors that clients receive (`CoordinatorOperationExceptionHelper`). */
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";

const CLIENT_ERRORS: Partial<Record<ErrorName, ErrorName>> = {
  UNKNOWN_TOPIC_OR_PARTITION: "COORDINATOR_NOT_AVAILABLE",
  NOT_ENOUGH_REPLICAS: "COORDINATOR_NOT_AVAILABLE",
  REQUEST_TIMED_OUT: "COORDINATOR_NOT_AVAILABLE",
  NOT_LEADER_OR_FOLLOWER: "NOT_COORDINATOR",
  KAFKA_STORAGE_ERROR: "NOT_COORDINATOR",
  MESSAGE_TOO_LARGE: "UNKNOWN_SERVER_ERROR",
  RECORD_LIST_TOO_LARGE: "UNKNOWN_SERVER_ERROR",
  INVALID_FETCH_SIZE: "UNKNOWN_SERVER_ERROR",
  // The transaction coordinator was unreachable. This error makes clients retry without a
  // FindCoordinator request.
  NETWORK_EXCEPTION: "COORDINATOR_LOAD_IN_PROGRESS",
};

/** Returns the client error for a log error. Other errors are returned unchanged. */
export function toClientError(error: KafkaError): KafkaError {
  const name = CLIENT_ERRORS[error.errorName];
  return name === undefined ? error : new KafkaError(name);
}

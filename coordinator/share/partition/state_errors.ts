/** Classifies the errors of share state reads and writes. */
import { KafkaError } from "../../../protocol/errors.ts";

/** Returns the error that a share consumer receives. */
export function toClientError(error: unknown): KafkaError {
  if (!(error instanceof KafkaError)) return new KafkaError("UNKNOWN_SERVER_ERROR");
  switch (error.errorName) {
    case "NOT_COORDINATOR":
    case "COORDINATOR_NOT_AVAILABLE":
    case "COORDINATOR_LOAD_IN_PROGRESS":
    case "REQUEST_TIMED_OUT":
    case "NETWORK_EXCEPTION":
      return new KafkaError("COORDINATOR_NOT_AVAILABLE", error.message);
    case "FENCED_LEADER_EPOCH":
    case "FENCED_STATE_EPOCH":
      return new KafkaError("NOT_LEADER_OR_FOLLOWER", error.message);
    case "GROUP_ID_NOT_FOUND":
    case "UNKNOWN_TOPIC_OR_PARTITION":
      return error;
    default:
      return new KafkaError("UNKNOWN_SERVER_ERROR", error.message);
  }
}

/** INVALID_REQUEST means that the state has been deleted. */
const STALE_STATE_ERRORS: readonly string[] = [
  "FENCED_LEADER_EPOCH",
  "FENCED_STATE_EPOCH",
  "GROUP_ID_NOT_FOUND",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "INVALID_REQUEST",
];

/** Whether a write has failed because the loaded state is no longer the stored one. */
export function isStaleStateError(error: unknown): boolean {
  return error instanceof KafkaError && STALE_STATE_ERRORS.includes(error.errorName);
}

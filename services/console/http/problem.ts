/** Errors as the REST API tells them: Kafka's name, what is wrong and what to do, a fitting status. */
import type { z } from "zod";
import { ReadDeniedError } from "../../host.ts";
import { ConnectionError } from "../../../client/cluster.ts";
import { BodyAbortedError } from "../../../lib/net/body_aborted.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { type ErrorName, isRetriable, KafkaError } from "../../../protocol/errors.ts";
import type { ApiError } from "../api/common.ts";
import { ConditionError } from "../search/conditions.ts";

/** A request that is refused. */
export class Problem extends Error {
  override name = "Problem";

  constructor(
    readonly status: number,
    readonly errorName: ErrorName,
    message: string,
    readonly field?: string,
  ) {
    super(message);
  }
}

const CONFLICT = 409;
const UNAVAILABLE = 503;

/**
 * What Kafka refuses is well-formed, but does not fit the cluster as it is: a conflict, unless something
 * here says better.
 */
const STATUSES: Partial<Record<ErrorName, number>> = {
  UNKNOWN_SERVER_ERROR: 500,
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  UNKNOWN_TOPIC_ID: 404,
  GROUP_ID_NOT_FOUND: 404,
  TRANSACTIONAL_ID_NOT_FOUND: 404,
  RESOURCE_NOT_FOUND: 404,
  BROKER_ID_NOT_REGISTERED: 404,
  SASL_AUTHENTICATION_FAILED: 401,
  TOPIC_AUTHORIZATION_FAILED: 403,
  GROUP_AUTHORIZATION_FAILED: 403,
  CLUSTER_AUTHORIZATION_FAILED: 403,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 403,
  DELEGATION_TOKEN_AUTHORIZATION_FAILED: 403,
  THROTTLING_QUOTA_EXCEEDED: 429,
  REQUEST_TIMED_OUT: 504,
};

/** What to do, where the error itself does not say it. */
const REMEDIES: Partial<Record<ErrorName, string>> = {
  UNKNOWN_TOPIC_OR_PARTITION: "GET /api/v1/topics lists the topics.",
  GROUP_ID_NOT_FOUND: "GET /api/v1/groups lists the groups.",
  TRANSACTIONAL_ID_NOT_FOUND: "GET /api/v1/transactions lists the transactions.",
  TOPIC_ALREADY_EXISTS: "Choose another name, or delete that topic first.",
  TOPIC_AUTHORIZATION_FAILED: "Ask for an ACL that allows it.",
  GROUP_AUTHORIZATION_FAILED: "Ask for an ACL that allows it.",
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: "Ask for an ACL that allows it.",
  CLUSTER_AUTHORIZATION_FAILED: "Ask for a key with another role, or for an ACL that allows it.",
  NON_EMPTY_GROUP: "Stop its members first.",
  GROUP_SUBSCRIBED_TO_TOPIC: "Stop its members first.",
  UNKNOWN_MEMBER_ID: "The group has members; stop them first.",
  INVALID_CONFIG: "GET /api/v1/configs tells what each setting means and takes.",
  TOPIC_DELETION_DISABLED: "Set delete.topic.enable=true on the nodes.",
  MESSAGE_TOO_LARGE: "Send less at once, or raise max.message.bytes of the topic.",
  RECORD_LIST_TOO_LARGE: "Send less at once.",
  THROTTLING_QUOTA_EXCEEDED: "Try again later, or raise the quota.",
  SECURITY_DISABLED: "Set authorizer.class.name on the nodes.",
};

function withRemedy(name: ErrorName, message: string): string {
  const remedy = REMEDIES[name] ?? (isRetriableName(name) ? "Try again in a moment." : undefined);
  if (remedy === undefined) return message;
  return `${/[.!?]$/.test(message) ? message : `${message}.`} ${remedy}`;
}

function isRetriableName(name: ErrorName): boolean {
  return isRetriable(new KafkaError(name).code);
}

/** What an error is to whoever asked; null for one that nobody expects. */
export function problemOf(error: unknown): Problem | null {
  if (error instanceof Problem) return error;
  if (error instanceof BodyAbortedError) return new Problem(400, "INVALID_REQUEST", error.message);
  if (error instanceof ConditionError) {
    return new Problem(CONFLICT, "INVALID_REQUEST", `${error.message}.`);
  }
  if (error instanceof ConnectionError) {
    return new Problem(
      UNAVAILABLE,
      "BROKER_NOT_AVAILABLE",
      `A node that is needed cannot be reached: ${error.message}. Try again in a moment.`,
    );
  }
  if (error instanceof ReadDeniedError) return new Problem(403, error.errorName, error.message);
  if (!(error instanceof KafkaError)) return null;
  const { errorName } = error;
  const status = STATUSES[errorName] ?? (isRetriable(error.code) ? UNAVAILABLE : CONFLICT);
  return new Problem(status, errorName, withRemedy(errorName, error.message));
}

/** The same, but one that nobody expects is told in the node's log, with `what` has failed. */
export function toldProblem(
  error: unknown,
  logger: LogOutput,
  what: string,
  fields: Readonly<Record<string, string>> = {},
): Problem {
  const problem = problemOf(error);
  if (problem !== null) return problem;
  logger.error(`${what} failed unexpectedly`, {
    ...fields,
    error: error instanceof Error ? error.stack : String(error),
  });
  const message = "Something unexpected failed; the node's log says what.";
  return new Problem(500, "UNKNOWN_SERVER_ERROR", message);
}

export function errorBody({ errorName, message, field }: Problem): ApiError {
  return { error: { name: errorName, message, ...(field === undefined ? {} : { field }) } };
}

/** Where in a request something is wrong. */
function fieldOf(issue: z.core.$ZodIssue): string {
  const path = issue.path.map(String);
  return (issue.code === "unrecognized_keys" ? [...path, issue.keys[0]] : path).join(".");
}

function wordsOf(issue: z.core.$ZodIssue, known: readonly string[]): string {
  if (/^Invalid input: .*received undefined$/.test(issue.message)) return "It is missing";
  if (issue.code !== "unrecognized_keys") return issue.message;
  if (issue.path.length > 0) return "There is no such field; /api/v1/docs tells which there are";
  if (known.length === 0) return "There is no such field, nor any other";
  return `There is no such field; there are ${known.join(", ")}`;
}

/** The first thing that is wrong with a request. `known` are the names that it may have. */
export function invalidRequest(error: z.ZodError, known: readonly string[]): Problem {
  const [issue] = error.issues;
  const field = fieldOf(issue);
  const words = wordsOf(issue, known);
  return new Problem(
    400,
    "INVALID_REQUEST",
    field === "" ? `${words}.` : `${field}: ${words}.`,
    field || undefined,
  );
}

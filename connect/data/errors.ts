/**
 * The kinds of failure, which decide what happens to a task. Messages end up in statuses, logs and
 * dead-letter headers, so they name fields and types, but contain no secrets or record contents.
 */
import type { RegistryFailure } from "../../client/schema_registry/registry_client.ts";

/** One record is bad. `errors.tolerance=all` skips it; otherwise the task fails and stays failed. */
export class DataError extends Error {
  override name = "DataError";
}

/** A bad record whose fix is known. Neither text quotes the record, so the health report may show them. */
export class FixableDataError extends DataError {
  constructor(message: string, readonly fix: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/** No record with this schema can be written, so it fails the task whatever `errors.tolerance` is. */
export class SchemaRejectedError extends FixableDataError {}

/** The registry's response to a schema that violates the subject's compatibility setting. */
export class IncompatibleSchemaError extends DataError {}

/** An external system is unavailable. The task is retried or restarted with backoff, and no record is skipped. */
export class RetriableError extends Error {
  override name = "RetriableError";
}

/** The task cannot continue until an operator acts, as after the loss of a replication slot. It stays failed. */
export class FatalError extends Error {
  override name = "FatalError";
}

/** A config value is invalid. `key` is relative to the plugin's prefix. */
export class ConfigError extends FatalError {
  override name = "ConfigError";

  constructor(readonly key: string, message: string) {
    super(message);
  }
}

/** An invalid schema, an invalid subject, and a schema that is too large. */
const SCHEMA_ERROR_CODES: readonly unknown[] = [42201, 42208, 42209];

/** An error that applies to every record is not a `DataError`, because skipping would lose all of them. */
export function registryError(failure: RegistryFailure): Error {
  if (typeof failure === "string") return new DataError(failure);
  const { path, status, code, message } = failure;
  const reason = message ??
    "the response is not from a schema registry. Check schema.registry.url.";
  const text = `The schema registry responded to ${path} with ${status}: ${reason}`;
  if (failure.isRetriable) return new RetriableError(text);
  if (code === 409 || code === 40901) return new IncompatibleSchemaError(text);
  const isAboutSchema = SCHEMA_ERROR_CODES.includes(code) || failure.isNotFound;
  return isAboutSchema ? new DataError(text) : new FatalError(text);
}

/**
 * The kinds of failure, which decide what happens to a task. Messages end up in statuses, logs and
 * dead-letter headers, so they name fields and types, but contain no secrets or record contents.
 */

/** One record is bad. `errors.tolerance=all` skips it; otherwise the task fails and stays failed. */
export class DataError extends Error {
  override name = "DataError";
}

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

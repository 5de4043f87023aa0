/**
 * The conventions of the admin functions. One that takes several resources returns an `error` for each,
 * and one that takes a single resource throws it.
 */
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient, Node } from "../cluster.ts";

/** A `ClusterClient`, which picks any broker, or a route to a specific node. */
export type RequestSender = Pick<ClusterClient, "request">;

export interface ResourceResult {
  readonly name: string;
  readonly error: KafkaError | null;
}

export interface ChangeOptions {
  readonly validateOnly?: boolean;
  /** How long the broker may wait for the change to complete. */
  readonly timeoutMs?: number;
}

export const CHANGE_TIMEOUT_MS = 30_000;

/** Sends requests to `node`, or to any broker if it is null. */
export function viaBroker(cluster: ClusterClient, node: Node | null): RequestSender {
  return node === null ? cluster : { request: (api, body) => cluster.sendToNode(node, api, body) };
}

export function errorOf(
  { errorCode, errorMessage }: { errorCode: number; errorMessage: string | null },
): KafkaError | null {
  return errorCode === 0 ? null : new KafkaError(errorName(errorCode), errorMessage || undefined);
}

/** Returns the results, or throws the first error among them. */
export function requireAll<T extends ResourceResult>(results: T[]): T[] {
  for (const { error } of results) if (error !== null) throw error;
  return results;
}

/** Returns a rejection handler that turns the named errors into null. */
export function nullOn(...names: readonly ErrorName[]): (error: unknown) => null {
  return (error) => {
    if (error instanceof KafkaError && names.includes(error.errorName)) return null;
    throw error;
  };
}

export function failedTo(action: string, error: KafkaError): KafkaError {
  return new KafkaError(error.errorName, `Failed to ${action}: ${error.message}`);
}

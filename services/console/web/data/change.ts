/** Mutating API requests. Each is previewed with a dry run before it is applied. */
import { useEffect, useState } from "react";
import type { BatchResponse } from "../../api/batch.ts";
import type { ApiError } from "../../api/common.ts";
import { type Method, request, RequestError, withQuery } from "./request.ts";

export interface Change {
  readonly method: Exclude<Method, "GET">;
  readonly path: string;
  readonly body?: unknown;
}

export type Outcome<T> =
  | { readonly response: T; readonly error: null }
  | { readonly response: null; readonly error: RequestError };

/** The API's limit on operations per batch request. */
const BATCH_MAX = 100;

function queryOf(dryRun: boolean) {
  return dryRun ? { dryRun } : {};
}

async function send<T>(change: Change, dryRun: boolean, signal?: AbortSignal): Promise<Outcome<T>> {
  const { method, path, body } = change;
  try {
    const query = queryOf(dryRun);
    return { response: await request<T>(path, { method, query, body, signal }), error: null };
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return { response: null, error };
  }
}

/**
 * Sends changes in order. Each has its own outcome, and a failure does not roll back the others.
 */
export async function sendAll<T>(
  changes: readonly Change[],
  { dryRun, signal }: { readonly dryRun: boolean; readonly signal?: AbortSignal },
): Promise<Outcome<T>[]> {
  if (changes.length === 1) return [await send(changes[0], dryRun, signal)];
  const outcomes: Outcome<T>[] = [];
  for (let from = 0; from < changes.length; from += BATCH_MAX) {
    const operations = changes.slice(from, from + BATCH_MAX)
      .map(({ method, path, body }) => ({
        method,
        path: `/${withQuery(path, queryOf(dryRun))}`,
        body,
      }));
    const { results } = await request<BatchResponse>("batch", {
      method: "POST",
      body: { operations },
      signal,
    });
    for (const { status, body } of results) {
      if (status < 400) outcomes.push({ response: body as T, error: null });
      else {
        const { name, message, field = null } = (body as ApiError).error;
        outcomes.push({ response: null, error: new RequestError(message, name, status, field) });
      }
    }
  }
  return outcomes;
}

/** The dry run is sent once the form has been unchanged for this long. */
const DEBOUNCE_MS = 250;

/** Errors that end when a group's consumers leave. A dry run that got one is repeated. */
const GROUP_IN_USE = ["NON_EMPTY_GROUP", "GROUP_SUBSCRIBED_TO_TOPIC"];
const RETRY_MS = 1_000;

export interface Plan<T> {
  /** The dry run's outcomes. Null until the first response, and while there are no changes. */
  readonly outcomes: readonly Outcome<T>[] | null;
  /** Set if the dry run request itself failed. */
  readonly error: RequestError | null;
  /** Whether `outcomes` belongs to the current changes. */
  readonly isCurrent: boolean;
}

/** Sends a dry run whenever `changes` or `revision` changes. Pass null while the form is incomplete. */
export function usePlan<T>(changes: readonly Change[] | null, revision = 0): Plan<T> {
  const key = JSON.stringify([changes, revision]);
  const [latest, setLatest] = useState<{ readonly key: string } & Omit<Plan<T>, "isCurrent">>({
    key: "",
    outcomes: null,
    error: null,
  });
  useEffect(() => {
    if (changes === null) return setLatest({ key, outcomes: null, error: null });
    const abort = new AbortController();
    const preview = async () => {
      try {
        const outcomes = await sendAll<T>(changes, { dryRun: true, signal: abort.signal });
        if (abort.signal.aborted) return;
        setLatest({ key, outcomes, error: null });
        if (outcomes.some(({ error }) => error !== null && GROUP_IN_USE.includes(error.code))) {
          timer = setTimeout(preview, RETRY_MS);
        }
      } catch (error) {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setLatest({ key, outcomes: null, error });
      }
    };
    let timer = setTimeout(preview, latest.key === "" ? 0 : DEBOUNCE_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [key]);
  return { outcomes: latest.outcomes, error: latest.error, isCurrent: latest.key === key };
}

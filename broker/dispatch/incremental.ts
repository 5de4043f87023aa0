/**
 * Processes requests with thousands of elements incrementally, so that other clients are served in
 * between.
 */
import { mapInSteps, runToCompletion, type Steps } from "../../lib/async/steps.ts";
import type { RequestContext } from "./api_handler.ts";
import type { Client } from "../network/client.ts";

/** What paced work needs. Outside a request, `throttle` is null. */
export type StepContext = Pick<RequestContext, "services" | "throttle">;

/**
 * Runs the steps. Returns the result synchronously for a typical request, or a promise if they take
 * long.
 */
export function inSteps<R>(
  { services, throttle }: StepContext,
  steps: Steps<R>,
): R | Promise<R> {
  const { scheduler } = services;
  // Later steps count toward the quota too.
  return throttle === null
    ? scheduler.run(steps)
    : scheduler.run(steps, "request", (step) => throttle.measure(step));
}

/** Like `inSteps`, for requests that arrive in large bursts. See `Scheduler.runShared`. */
export function inSharedSteps<R>(
  { services: { scheduler }, throttle }: StepContext,
  steps: Steps<R>,
): R | Promise<R> {
  return scheduler.runShared(
    steps,
    throttle === null ? undefined : (step) => throttle.measure(step),
  );
}

/** Steps that may also yield a promise, and then resume only after it has resolved. */
export type WaitingSteps<R> = Generator<void | Promise<void>, R, void>;

/** Like `inSteps`, for steps that may wait. */
export function inWaitingSteps<R>(context: StepContext, steps: WaitingSteps<R>): R | Promise<R> {
  const first = inSteps(context, untilWait(steps));
  return first instanceof Promise || !first.done ? resume(context, steps, first) : first.value;
}

type Progress<R> = IteratorResult<void | Promise<void>, R>;

function* untilWait<R>(steps: WaitingSteps<R>): Steps<Progress<R>> {
  for (;;) {
    const next = steps.next();
    if (next.done || next.value !== undefined) return next;
    yield;
  }
}

async function resume<R>(
  context: StepContext,
  steps: WaitingSteps<R>,
  first: Progress<R> | Promise<Progress<R>>,
): Promise<R> {
  const { throttle } = context;
  const run = () => inSteps(context, untilWait(steps));
  let progress = await first;
  while (!progress.done) {
    await progress.value;
    progress = await (throttle === null ? run() : throttle.measure(run));
  }
  return progress.value;
}

/** Paces the work only for a large request: an ordinary Produce or Fetch must stay synchronous. */
export function inStepsIfLarge<R>(context: RequestContext, steps: Steps<R>): R | Promise<R> {
  return context.isLarge ? inSteps(context, steps) : runToCompletion(steps);
}

/**
 * Calls `next` with the result of `pending`. Until `next` returns, the request's frame stays valid and the
 * connection's later requests wait, so records are neither overwritten nor reordered.
 */
export function holdingFrame<T, R>(
  client: Client,
  pending: Promise<T>,
  next: (value: T) => R | Promise<R>,
): Promise<R> {
  const { promise, resolve } = Promise.withResolvers<void>();
  client.frameInUse = promise;
  const release = () => {
    // `next` may have started another hold.
    if (client.frameInUse === promise) client.frameInUse = null;
    resolve();
  };
  return pending.then((value) => {
    try {
      return next(value);
    } finally {
      release();
    }
  }, (error) => {
    release();
    throw error;
  });
}

/** Runs the steps and then `next`, both of which may read the request's frame. */
export function inStepsThen<T, R>(
  context: RequestContext,
  steps: Steps<T>,
  next: (value: T) => R | Promise<R>,
): R | Promise<R> {
  const result = inSteps(context, steps);
  if (!(result instanceof Promise)) return next(result);
  const { client, throttle } = context;
  return holdingFrame(
    client,
    result,
    (value) => throttle === null ? next(value) : throttle.measure(() => next(value)),
  );
}

/** The maximum number of concurrent calls for one request. */
const CONCURRENT_CALLS_MAX = 1000;

/**
 * Calls `operation` for each item with bounded concurrency, yielding in between, and resolves with
 * all results.
 */
export async function mapAsyncInSteps<T, R>(
  context: StepContext,
  items: readonly T[],
  operation: (item: T) => Promise<R>,
): Promise<R[]> {
  const results = await mapConcurrently(context, items.slice(0, CONCURRENT_CALLS_MAX), operation);
  for (let from = CONCURRENT_CALLS_MAX; from < items.length; from += CONCURRENT_CALLS_MAX) {
    await context.services.scheduler.yield();
    const more = await mapConcurrently(
      context,
      items.slice(from, from + CONCURRENT_CALLS_MAX),
      operation,
    );
    for (const result of more) results.push(result);
  }
  return results;
}

async function mapConcurrently<T, R>(
  context: StepContext,
  items: readonly T[],
  operation: (item: T) => Promise<R>,
): Promise<R[]> {
  const pending = await inSteps(
    context,
    mapInSteps(items, (item) => {
      const result = operation(item);
      result.catch(() => {}); // `Promise.all` below reports the rejection.
      return result;
    }),
  );
  return await Promise.all(pending);
}

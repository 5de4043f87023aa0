/** Requests that may name thousands of things are worked off in steps, other clients in between. */
import { atOnce, mapInSteps, type Steps } from "../../lib/async/pacer.ts";
import type { RequestContext } from "./api_handler.ts";
import type { Client } from "../network/client.ts";

/** What the steps come to: at once for the usual request, later for one that takes long. */
export function inSteps<R>(
  { services, throttle }: RequestContext,
  steps: Steps<R>,
): R | Promise<R> {
  const { pacer } = services;
  return throttle === null ? pacer.run(steps) : pacer.run(steps, (step) => throttle.measure(step)); // What comes later counts as well.
}

/** Paces the work only for a large request: an ordinary Produce or Fetch must stay synchronous. */
export function inStepsIfLarge<R>(context: RequestContext, steps: Steps<R>): R | Promise<R> {
  return context.isLarge ? inSteps(context, steps) : atOnce(steps);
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

/** How many questions may wait for their answers at a time. */
const ASKED_AT_ONCE = 1000;

/** Asks about each item, in steps, and fulfils with all answers. */
export async function askInSteps<T, R>(
  context: RequestContext,
  items: readonly T[],
  ask: (item: T) => Promise<R>,
): Promise<R[]> {
  const answers = await askAtOnce(context, items.slice(0, ASKED_AT_ONCE), ask);
  for (let from = ASKED_AT_ONCE; from < items.length; from += ASKED_AT_ONCE) {
    await context.services.pacer.rest();
    const more = await askAtOnce(context, items.slice(from, from + ASKED_AT_ONCE), ask);
    for (const answer of more) answers.push(answer);
  }
  return answers;
}

async function askAtOnce<T, R>(
  context: RequestContext,
  items: readonly T[],
  ask: (item: T) => Promise<R>,
): Promise<R[]> {
  const asked = await inSteps(
    context,
    mapInSteps(items, (item) => {
      const answer = ask(item);
      answer.catch(() => {}); // Whoever awaits them all is told.
      return answer;
    }),
  );
  return await Promise.all(asked);
}

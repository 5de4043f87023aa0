/** The operators of a stream that keep no state. */
import { type CodecUse, type Forward, message, type OperatorContext } from "../model/plan.ts";

/** An operator with one input and one output. It is called whenever a task starts. */
export type Step = (context: OperatorContext, forward: Forward) => Forward;

/** A function of the application. The DSL has checked its types. */
export type UserFunction = (...args: unknown[]) => unknown;

export const passThrough: Step = (_, forward) => forward;

export function filter(predicate: UserFunction): Step {
  return (_, forward) => (input) => {
    if (predicate(input.value, input.key, input.window)) forward(input);
  };
}

export function map(mapper: UserFunction): Step {
  return (_, forward) => ({ key, value, timestamp, headers, window }) => {
    forward(message(key, mapper(value, key, window), timestamp, headers, window));
  };
}

export function flatMap(mapper: UserFunction): Step {
  return (_, forward) => ({ key, value, timestamp, headers, window }) => {
    const results = mapper(value, key, window);
    if (!isIterable(results)) {
      throw new TypeError("The mapper's result is not iterable: return an array, or [] for none");
    }
    for (const result of results) forward(message(key, result, timestamp, headers, window));
  };
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value);
}

export function peek(action: UserFunction): Step {
  return (_, forward) => (input) => {
    action(input.value, input.key, input.window);
    forward(input);
  };
}

/** The window is part of the old key, so it is removed too. */
export function selectKey(selector: UserFunction): Step {
  return (_, forward) => ({ key, value, timestamp, headers, window }) => {
    forward(message(selector(value, key, window), value, timestamp, headers));
  };
}

export const dropTombstones: Step = (context, forward) => (input) => {
  if (input.value === null) context.drop("nullValue");
  else forward(input);
};

export const dropNullKeys: Step = (context, forward) => (input) => {
  if (input.key === null) context.drop("nullKey");
  else forward(input);
};

export function writeTo(sink: CodecUse): Step {
  return (context) => (input) => context.emit(sink, input);
}

/** Combines two steps into one operator. */
export function chain(first: Step, second: Step): Step {
  return (context, forward) => first(context, second(context, forward));
}

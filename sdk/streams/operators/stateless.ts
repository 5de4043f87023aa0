/** The operators of a stream that keep no state. */
import { describe } from "../../codecs/describe.ts";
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
    if (!isCollection(results)) {
      throw new TypeError(
        `The mapper returned ${describe(results)}: return an array or another iterable object, ` +
          "or [] for no result",
      );
    }
    for (const result of results) forward(message(key, result, timestamp, headers, window));
  };
}

/** A string is iterable too, but one record for each of its characters is almost always a mistake. */
function isCollection(value: unknown): value is Iterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.iterator in value;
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

/** A tombstone that a table applies does not count as dropped. */
export function dropTombstones(source: { readonly isApplied: boolean }): Step {
  return (context, forward) => (input) => {
    if (input.value !== null) forward(input);
    else if (!source.isApplied) context.drop("nullValue");
  };
}

export const onlyTombstones: Step = filter((value) => value === null);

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

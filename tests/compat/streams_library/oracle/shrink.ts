/** Reduces a case to a minimal one that still fails, and prints it. */
import {
  type Case,
  descendants,
  type Input,
  type Outcome,
  SHAPES,
  type Step,
  topicsRead,
} from "./case.ts";

/** The maximum number of smaller cases that are tried. */
const ATTEMPTS_MAX = 1500;

export async function shrink(
  failing: Case,
  stillFails: (candidate: Case) => Promise<boolean>,
): Promise<Case> {
  let smallest = failing;
  let attempts = 0;
  let previous: Case | undefined;
  while (previous !== smallest) {
    previous = smallest;
    for (const reduce of [withFewerSteps, withFewerInputs, withSimplerParts]) {
      // After a success, the same index refers to the next candidate.
      let candidates = reduce(smallest);
      for (let i = 0; i < candidates.length && attempts++ < ATTEMPTS_MAX;) {
        if (await stillFails(candidates[i])) candidates = reduce(smallest = candidates[i]);
        else i++;
      }
    }
  }
  return smallest;
}

/** Removes each step with everything downstream, or connects its consumers to one of its inputs. */
function withFewerSteps({ steps, inputs }: Case): Case[] {
  const shapes = new Map(steps.map(({ id, op }) => [id, SHAPES[op]]));
  const removals = steps.map(({ id }) => {
    const removed = descendants(steps, id);
    return steps.filter((step) => !removed.has(step.id));
  });
  const bypasses = steps.flatMap(({ id, from }) =>
    from.filter((parent) => shapes.get(parent) === shapes.get(id) && !isLimit(steps, id))
      .map((parent) =>
        steps.filter((step) => step.id !== id)
          .map((step) => ({ ...step, from: step.from.map((each) => each === id ? parent : each) }))
      )
  );
  return [...removals, ...bypasses].filter((each) => each.length > 0).map((remaining) => {
    const topics = topicsRead(remaining);
    const isRead = (input: Input) => typeof input === "number" || topics.includes(input[0]);
    return { steps: remaining, inputs: inputs.filter(isRead) };
  });
}

/** Without its limit, a cycle would never end. */
function isLimit(steps: readonly Step[], id: string): boolean {
  return steps.some((step) =>
    step.id === id && step.op === "process" && step.processor.type === "limit"
  );
}

function withFewerInputs({ steps, inputs }: Case): Case[] {
  return [16, 4, 1].flatMap((size) =>
    Array.from({ length: Math.floor(inputs.length / size) }, (_, i) => ({
      steps,
      inputs: inputs.toSpliced(inputs.length - (i + 1) * size, size),
    }))
  );
}

/** Removes headers, and replaces the functions that hide their arguments. */
function withSimplerParts({ steps, inputs }: Case): Case[] {
  const simplerSteps = steps.flatMap((step, i) =>
    "fn" in step && step.fn === "fewValues"
      ? [{ steps: steps.with(i, { ...step, fn: "concat" }), inputs }]
      : []
  );
  const simplerInputs = inputs.flatMap((input, i) =>
    typeof input !== "number" && input[4].length > 0
      ? [{ steps, inputs: inputs.with(i, [input[0], input[1], input[2], input[3], []]) }]
      : []
  );
  return [...simplerSteps, ...simplerInputs];
}

export function describeCase({ steps, inputs }: Case, outcomes: Record<string, Outcome>): string {
  return [
    ...steps.map(({ id, op, from, ...settings }) =>
      `${id} = ${op}(${from.join(", ")}) ${JSON.stringify(settings)}`
    ),
    ...inputs.map((input) => `input ${JSON.stringify(input)}`),
    ...Object.entries(outcomes).map(([name, outcome]) => `${name}: ${JSON.stringify(outcome)}`),
  ].join("\n");
}

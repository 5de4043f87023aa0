/** Lets a developer run some of a part's cases. */
import { requireTrue } from "./report.ts";

/** Returns the choices that an environment variable lists, or undefined if it is not set. */
export function selected<T extends string>(
  variable: string,
  choices: readonly T[],
): T[] | undefined {
  return Deno.env.get(variable)?.split(",").map((name) => {
    const choice = choices.find((each) => each.toLowerCase() === name.toLowerCase());
    requireTrue(choice !== undefined, `${variable} has "${name}"; use ${choices.join(", ")}`);
    return choice;
  });
}

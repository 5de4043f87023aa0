/** `takhin __complete`, which the completion scripts call. `scripts.ts` describes the output. */
import { type CommandEntry, ExitCode } from "../command.ts";
import { print } from "../format/output.ts";
import { replacement, splitLine } from "./bash_words.ts";
import { complete } from "./candidates.ts";

/**
 * The arguments are `bash LINE FRAGMENT`, or `words WORD... CURRENT`. The scripts discard standard
 * error, so a failure only means that there are no candidates.
 */
export async function respond(
  commands: readonly CommandEntry[],
  [mode, ...args]: readonly string[],
): Promise<number> {
  const [line = "", fragment = ""] = args;
  const words = mode === "bash" ? splitLine(line).words.slice(1) : args;
  const completion = await complete(commands, words.slice(0, -1), words.at(-1) ?? "");
  const lines = typeof completion === "string" ? [completion] : [
    "words",
    ...completion.map(({ value, description = "" }) =>
      mode === "bash" ? replacement(line, fragment, value) : `${value}\t${description}`
    ),
  ];
  print(`${lines.join("\n")}\n`);
  return ExitCode.OK;
}

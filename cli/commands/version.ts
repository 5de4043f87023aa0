/** `version`: prints the Takhin and Deno versions. */
import { VERSION } from "../../lib/version.ts";
import type { Command } from "../command.ts";
import { ExitCode, JSON_OPTION, noArguments } from "../command.ts";
import { printResult } from "../format/result.ts";

export const version: Command = {
  name: "version",
  summary: "Print the Takhin and Deno versions",
  usage: "version [--json]",
  options: { json: JSON_OPTION },
  run(args) {
    noArguments(args);
    const [{ deno }, { target }] = [Deno.version, Deno.build];
    printResult(
      args,
      { version: VERSION, deno, target },
      `takhin ${VERSION} (deno ${deno}, ${target})`,
    );
    return ExitCode.OK;
  },
};

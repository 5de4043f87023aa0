/** `version`: prints the Takhin and Deno versions. */
import { VERSION } from "../../lib/version.ts";
import type { Command } from "../command.ts";
import { ExitCode, noArguments } from "../command.ts";
import { printLine } from "../format/output.ts";

export const version: Command = {
  name: "version",
  summary: "Print the Takhin and Deno versions",
  usage: "version",
  options: {},
  run(args) {
    noArguments(args);
    printLine(`takhin ${VERSION} (deno ${Deno.version.deno}, ${Deno.build.target})`);
    return ExitCode.OK;
  },
};

/** `version`: which program this is. */
import { VERSION } from "../../lib/version.ts";
import type { Command } from "../command.ts";
import { ExitCode, noArguments } from "../command.ts";
import { printLine } from "../format/output.ts";

export const version: Command = {
  name: "version",
  summary: "Shows the versions of Takhin and of its runtime.",
  usage: "version",
  options: {},
  run(args) {
    noArguments(args);
    printLine(`takhin ${VERSION} (deno ${Deno.version.deno}, ${Deno.build.target})`);
    return ExitCode.OK;
  },
};

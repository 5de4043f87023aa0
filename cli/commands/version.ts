/** `version`: prints the Takhin and Deno versions. */
import { ArgumentError } from "../../lib/text/args.ts";
import { VERSION } from "../../lib/version.ts";
import type { Command } from "../command.ts";
import { ExitCode, JSON_OPTION, noArguments } from "../command.ts";
import { printResult } from "../format/result.ts";

/** The build writes the file next to the main module (`npm/licenses.js`). */
function readLicenses(): string {
  try {
    return Deno.readTextFileSync(new URL("THIRD_PARTY_LICENSES.txt", Deno.mainModule));
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    throw new ArgumentError(
      "the licenses are collected at build time; use --licenses with an executable or the npm package",
    );
  }
}

export const version: Command = {
  name: "version",
  summary: "Print the Takhin and Deno versions",
  usage: "version [--licenses] [--json]",
  options: {
    licenses: { summary: "Print the licenses of the included third-party software" },
    json: JSON_OPTION,
  },
  run(args) {
    noArguments(args);
    if (args.has("licenses")) {
      const licenses = readLicenses();
      printResult(args, { licenses }, licenses);
      return ExitCode.OK;
    }
    const [{ deno }, { target }] = [Deno.version, Deno.build];
    printResult(
      args,
      { version: VERSION, deno, target },
      `takhin ${VERSION} (deno ${deno}, ${target})`,
    );
    return ExitCode.OK;
  },
};

/** The options and the output that the `cluster` commands share. */
import { noticeText, type PlanNotice } from "../../../client/admin/reassignment/notices.ts";
import type { Arguments } from "../../../lib/text/args.ts";
import { JSON_OPTION } from "../../command.ts";
import { CONNECT_OPTIONS } from "../../connection/connect.ts";
import { printError, printLine } from "../../format/output.ts";
import { DRY_RUN_OPTION } from "../../dry_run.ts";

export const CHANGE_OPTIONS = {
  ...CONNECT_OPTIONS,
  "dry-run": DRY_RUN_OPTION,
  json: JSON_OPTION,
} as const;

/** Prints `result` with `--json`, and otherwise `lines`. */
export function printResult(args: Arguments, result: object, lines: readonly string[]): void {
  for (const line of args.has("json") ? [JSON.stringify(result)] : lines) printLine(line);
}

export function printWarnings(warnings: readonly PlanNotice[]): void {
  for (const warning of warnings) printError(noticeText(warning));
}

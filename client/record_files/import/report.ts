/** The counts, problems and warnings of an import, in bounded memory. */
import { sumOf } from "../../../lib/collections/sum.ts";
import type { PreviewRecord } from "./preview.ts";
import type { ImportOptionName } from "./types.ts";
import type { UnconfirmedRange } from "./writer.ts";
import type { FileDescription, Position } from "../types.ts";

const PROBLEMS_MAX = 100;
const WARNINGS_MAX = 20;
const MESSAGE_CHARACTERS_MAX = 1_000;

export interface ImportProblem extends Position {
  readonly message: string;
  readonly options: readonly ImportOptionName[];
}

export interface ImportWarning {
  readonly code: "file" | "schema" | "configsUnknown" | "keysMoved" | "untrackedRejections";
  /** Null if the warning is not about one place in the file. */
  readonly line: number | null;
  readonly message: string;
}

function shorten(message: string): string {
  if (message.length <= MESSAGE_CHARACTERS_MAX) return message;
  return `${message.slice(0, MESSAGE_CHARACTERS_MAX).toWellFormed()}...`;
}

export class ImportReport {
  detected: FileDescription | null = null;
  bytesRead = 0;
  /** Valid records that no earlier attempt has written. */
  records = 0;
  tombstones = 0;
  written = 0;
  rejected = 0;
  /** Aborted, pending and control records. */
  skipped = 0;
  alreadyWritten = 0;
  unconfirmed: readonly UnconfirmedRange[] = [];
  /** Set at the end if records are missing from the topic. */
  resumeToken: string | null = null;
  /** The first rejected records, in file order. */
  readonly problems: ImportProblem[] = [];
  readonly warnings: ImportWarning[] = [];
  readonly preview: PreviewRecord[] = [];

  get unconfirmedCount(): number {
    return sumOf(this.unconfirmed, ({ records }) => records);
  }

  /** Whether this import rejected records, or an earlier one did and its resume token could not list them. */
  get hasRejections(): boolean {
    return this.rejected > 0 || this.warnings.some(({ code }) => code === "untrackedRejections");
  }

  /** The broker's rejections arrive after those of later lines. */
  reject(problem: ImportProblem): void {
    this.rejected++;
    const { problems } = this;
    const at = problems.findLastIndex(({ ordinal }) => ordinal < problem.ordinal) + 1;
    if (at === PROBLEMS_MAX) return;
    problems.splice(at, 0, { ...problem, message: shorten(problem.message) });
    problems.length = Math.min(problems.length, PROBLEMS_MAX);
  }

  /** Each message is reported once, and each kind of warning has a separate limit. */
  warn(code: ImportWarning["code"], line: number | null, text: string): void {
    const message = shorten(text);
    const similar = this.warnings.filter((warning) => warning.code === code);
    if (similar.length >= WARNINGS_MAX || similar.some((each) => each.message === message)) return;
    this.warnings.push({ code, line, message });
  }
}

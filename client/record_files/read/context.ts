/** The state that the CSV and JSON readers share: options, record numbers and warnings. */
import type { FileRecord, OptionName, ReadItem, ReadOptions, SkipReason } from "../types.ts";

/** The size of one row or JSON object. It allows for a 64 MiB value in hex. */
const RECORD_CHARACTERS_MAX = 129 * 1024 * 1024;

const EXCERPT_CHARACTERS_MAX = 40;
const LISTED_NAMES_MAX = 8;

/** Rejects the current record. The message has the cause and the fix. */
export class RecordProblem extends Error {
  override name = "RecordProblem";

  constructor(message: string, readonly options: readonly OptionName[] = []) {
    super(message);
  }
}

/** Turns the text of a file into items. Both methods throw `RecordFileError`. */
export interface FormatReader {
  push(text: string): Iterable<ReadItem>;
  end(): Iterable<ReadItem>;
}

/** Quotes the start of a string from the file. */
export function excerpt(text: string): string {
  const isLong = text.length > EXCERPT_CHARACTERS_MAX;
  return JSON.stringify(isLong ? `${text.slice(0, EXCERPT_CHARACTERS_MAX)}…` : text);
}

export function formatNames(names: readonly string[]): string {
  const shown = names.slice(0, LISTED_NAMES_MAX).map(excerpt).join(", ");
  return names.length > LISTED_NAMES_MAX ? `${shown}, …` : shown;
}

export class ReadContext {
  private ordinal = 0;
  private readonly warnedKinds = new Set<string>();
  private warnings: (readonly [kind: string, message: string])[] = [];

  constructor(
    readonly options: ReadOptions,
    private readonly input: { readonly encoding: string },
  ) {}

  get encoding(): string {
    return this.input.encoding;
  }

  get recordCharactersMax(): number {
    return Math.min(this.options.recordCharactersMax ?? Infinity, RECORD_CHARACTERS_MAX);
  }

  /** The caller's spelling of an option. */
  option(name: OptionName): string {
    return this.options.optionNames?.[name] ?? `the ${name} option`;
  }

  /** Queues a warning, unless one of its kind has been reported. */
  warn(kind: string, message: string): void {
    if (this.warnedKinds.has(kind)) return;
    this.warnedKinds.add(kind);
    this.warnings.push([kind, message]);
  }

  takeWarnings(line: number): ReadItem[] {
    if (this.warnings.length === 0) return [];
    return this.warnings.splice(0).map(([, message]) => ({ type: "warning", line, message }));
  }

  /** Numbers the next record, and returns its warnings and its outcome. `parse` throws `RecordProblem`. */
  record(line: number, parse: () => FileRecord | SkipReason): ReadItem[] {
    const ordinal = ++this.ordinal;
    try {
      const result = parse();
      const items = this.takeWarnings(line);
      items.push(
        typeof result === "string"
          ? { type: "skipped", line, ordinal, reason: result }
          : { type: "record", line, ordinal, record: result },
      );
      return items;
    } catch (error) {
      if (!(error instanceof RecordProblem)) throw error;
      // Warnings describe what is imported, so they wait for a record that is accepted.
      for (const [kind] of this.warnings.splice(0)) this.warnedKinds.delete(kind);
      return [{ type: "rejected", line, ordinal, message: error.message, options: error.options }];
    }
  }

  reject(line: number, message: string): ReadItem {
    return { type: "rejected", line, ordinal: ++this.ordinal, message, options: [] };
  }
}

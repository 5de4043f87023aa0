/** Looks up the members of a JSON object by name, in any letter case. */
import type { JsonSource } from "../../../lib/text/json_source.ts";
import { excerpt, RecordProblem } from "./context.ts";

/** No record has this many fields, so the rest of a larger object is not inspected. */
const MEMBERS_MAX = 1_000;

/** The names that an object may have, by their exact and lowercase spellings. */
export type FieldNames = ReadonlyMap<string, string>;

export function fieldNames(names: readonly string[]): FieldNames {
  return new Map(names.flatMap((name) => [[name, name], [name.toLowerCase(), name]]));
}

export class JsonFields {
  private readonly values = new Map<string, JsonSource>();
  /** The first member that is not in `names`. */
  readonly unknown: string | undefined;
  private readonly duplicate: string | undefined;
  private readonly isTooLarge: boolean = false;

  constructor(object: JsonSource, names: FieldNames) {
    let count = 0;
    for (const [spelling, value] of object.members()) {
      if (++count > MEMBERS_MAX) {
        this.isTooLarge = true;
        break;
      }
      const name = names.get(spelling) ?? names.get(spelling.toLowerCase());
      if (name === undefined) this.unknown ??= spelling;
      else if (this.values.has(name)) this.duplicate ??= spelling;
      else this.values.set(name, value);
    }
  }

  /** Whether every member is known and occurs once. */
  get isExact(): boolean {
    return this.unknown === undefined && this.duplicate === undefined;
  }

  /** Throws `RecordProblem`. */
  requireValid(subject: string): void {
    if (this.isTooLarge) {
      throw new RecordProblem(
        `${subject} has more than ${MEMBERS_MAX} fields. Put the data in "value".`,
        ["table"],
      );
    }
    if (this.duplicate === undefined) return;
    throw new RecordProblem(
      `${subject} has the field ${excerpt(this.duplicate)} twice. Remove one.`,
    );
  }

  has(name: string): boolean {
    return this.values.has(name);
  }

  get(name: string): JsonSource | undefined {
    return this.values.get(name);
  }

  /** Treats null like a missing member. */
  present(name: string): JsonSource | undefined {
    const value = this.values.get(name);
    return value?.kind === "null" ? undefined : value;
  }

  text(name: string): string | undefined {
    return this.present(name)?.toString();
  }

  /** Anything but false counts as set, so that a flag such as `masked` fails closed. */
  isSet(name: string): boolean {
    return (this.present(name)?.source ?? "false") !== "false";
  }
}

/** The argument conventions of Kafka's tools. */
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { CONNECT_OPTIONS } from "../../connection/connect.ts";

/** Normalizes the long options that Kafka's tools accept with one dash or a dot: `-topic`, `--producer.config`. */
export function withLongOptions(args: readonly string[], options: Options): string[] {
  return args.map((argument) =>
    argument.replace(/^--?(\w[^=]+)/, (original, spelling: string) => {
      const name = spelling.replaceAll(".", "-");
      return Object.hasOwn(options, name) ? `--${name}` : original;
    })
  );
}

/** Returns the connection options as a command line. `aliases` has the tool's other name for each. */
export function connectArguments(
  args: Arguments,
  aliases: Readonly<Record<string, string>>,
): string[] {
  return Object.keys(CONNECT_OPTIONS).flatMap((name) => {
    const names = name in aliases ? [name, aliases[name]] : [name];
    const values = names.flatMap((each) => args.text(each) ?? []);
    if (values.length > 1) {
      throw new ArgumentError(`specify only one of --${names.join(" and --")}`);
    }
    return values.map((value) => `--${name}=${value}`);
  });
}

/** Throws `ArgumentError` if one of these options is given. */
export function rejectOptions(args: Arguments, names: readonly string[], action: string): void {
  const given = names.find((name) =>
    args.has(name) || args.text(name) !== undefined || args.texts(name).length > 0
  );
  if (given === undefined) return;
  throw new ArgumentError(`--${given} does not apply to ${action}; remove it`);
}

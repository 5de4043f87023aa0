import { ArgumentError } from "../../../lib/text/args.ts";

/** Parses a node ID. Throws `ArgumentError`. */
export function nodeId(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new ArgumentError(`"${text}" is not a valid node ID`);
}

import { ArgumentError } from "../../../lib/text/args.ts";

/** Reads the id of a node. Throws `ArgumentError`. */
export function nodeId(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new ArgumentError(`"${text}" is not the id of a node`);
}

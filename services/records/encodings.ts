/** The encodings of a key, value or header. They are separate from the API, so that the CLI need not load zod. */
import { NUMBER_TYPES } from "../../lib/text/binary_numbers.ts";

export const ENCODINGS = ["text", "json", "hex", "base64", "schema", ...NUMBER_TYPES] as const;

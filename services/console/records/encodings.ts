/** The encodings of a key, value or header. This module has no imports, so that the CLI need not load zod. */
export const ENCODINGS = ["text", "json", "hex", "base64", "schema"] as const;

/** Reads a size-limited request body and parses it as JSON. */
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { type BodyLimit, readBody } from "../../http/body.ts";
import { badBody, HttpError } from "./errors.ts";

/** The size limit of a buffered body. In a record stream, it applies to each record. */
export const BODY_BYTES_MAX = 32 * 1024 * 1024;

const LIMIT: BodyLimit = {
  bytesMax: BODY_BYTES_MAX,
  tooLarge: () =>
    new HttpError(413, 413, `The request body exceeds the limit of ${BODY_BYTES_MAX} bytes.`),
};

/** Reads the body, even that of a GET request. Throws an `HttpError` if it is too large. */
export function bodyBytes(request: Request): Promise<Uint8Array> {
  return readBody(request, LIMIT);
}

const utf8 = new TextDecoder("utf-8", { fatal: true });

/** Like Confluent's proxy, this reads UTF-8 whatever the declared charset. Throws an `HttpError`. */
export function decodeBody(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw badBody(
      "The request body is not valid UTF-8. Convert it, or send binary data as base64.",
    );
  }
}

/** Throws an `HttpError` if the text is not valid JSON. */
export function parseBody(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw badBody((error as Error).message);
  }
}

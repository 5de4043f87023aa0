/** Reads the body of a request, up to a bound, and JSON in it. */
import { concatenate } from "../../../lib/bytes.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { withBody } from "../../../lib/net/get_request_body.ts";
import { badBody, HttpError } from "./errors.ts";

/** A body that is read as a whole, in bytes. Streams of records have a bound for each record. */
export const BODY_BYTES_MAX = 32 * 1024 * 1024;

export function tooLarge(what: string, bytesMax: number): HttpError {
  return new HttpError(413, 413, `${what} is larger than ${bytesMax} bytes, which is the most.`);
}

/** Throws an `HttpError` where there is more than `bytesMax`, or the client goes away. */
export async function readBody(request: Request, bytesMax = BODY_BYTES_MAX): Promise<Uint8Array> {
  const length = Number(request.headers.get("content-length") ?? 0);
  if (length > bytesMax) throw tooLarge("The body", bytesMax);
  const { body } = withBody(request);
  if (body === null) return new Uint8Array(0);
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const piece of body) {
    bytes += piece.length;
    if (bytes > bytesMax) throw tooLarge("The body", bytesMax);
    pieces.push(piece);
  }
  return concatenate(pieces);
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

/** Throws an `HttpError` for what is no JSON. */
export function parseBody(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw badBody((error as Error).message);
  }
}

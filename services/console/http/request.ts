/** Parses a request's query string and JSON body. */
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { readBody } from "../../http/body.ts";
import { ConsoleError } from "./console_error.ts";

const BODY_BYTES_MAX = 16 * 1024 * 1024;

function tooLarge(): ConsoleError {
  const message =
    `The request body exceeds ${BODY_BYTES_MAX} bytes. Split it into several requests.`;
  return new ConsoleError(413, "INVALID_REQUEST", message);
}

async function readTextBody(request: Request): Promise<string> {
  const bytes = await readBody(request, { bytesMax: BODY_BYTES_MAX, tooLarge });
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const message = "The request body is not valid UTF-8. Convert it to UTF-8, and send " +
      "binary record data as hex or base64.";
    throw new ConsoleError(400, "INVALID_REQUEST", message);
  }
}

/** Reads the body as JSON. Throws `ConsoleError` if it is invalid or too large. */
export async function readJsonBody(request: Request): Promise<unknown> {
  const type = request.headers.get("content-type") ?? "";
  if (!/^application\/(?:[\w.-]+\+)?json\s*(?:;|$)/i.test(type)) {
    throw new ConsoleError(
      415,
      "INVALID_REQUEST",
      'The request body must be JSON. Send it with the header "Content-Type: application/json".',
    );
  }
  const text = await readTextBody(request);
  try {
    return parsePlainJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ConsoleError(400, "INVALID_REQUEST", `The body is not valid JSON: ${error.message}.`);
  }
}

/** Returns the query parameters by name. A repeated parameter becomes an array. */
export function parseQuery({ searchParams }: URL): Record<string, string | string[]> {
  const query: Record<string, string | string[]> = {};
  for (const name of new Set(searchParams.keys())) {
    const values = searchParams.getAll(name);
    query[name] = values.length === 1 ? values[0] : values;
  }
  return query;
}

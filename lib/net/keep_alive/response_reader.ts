/** Parses an HTTP/1.1 response (RFC 9112). */
import { concatenate } from "../../bytes.ts";
import { type HttpConnection, incompleteResponse } from "./connection.ts";

export interface BodyOptions {
  /** Receives the body of a successful response, if the body has exactly this length. */
  readonly target?: Uint8Array;
  /** The limit for any other body of a successful response. */
  readonly bodyBytesMax: number;
  readonly errorBodyBytesMax?: number;
}

export interface HttpResponse {
  readonly status: number;
  /** The names are in lowercase. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** `target` itself if it was filled. Null if the body is over the limit. */
  readonly body: Uint8Array | null;
}

interface Head extends Omit<HttpResponse, "body"> {
  readonly isKeptAlive: boolean;
}

const ERROR_BODY_BYTES_MAX = 64 * 1024;
const FIELDS_MAX = 200;
const FIELD_BYTES_MAX = 128 * 1024;
const INTERIM_RESPONSES_MAX = 8;
const WITHOUT_BODY = [204, 304];

/** The read size for a body that ends with the connection. */
const UNFRAMED_READ_BYTES = 64 * 1024;

const invalid = (part: string) => new Error(`the response has an invalid HTTP ${part}`);

/** `isReusable` is whether the connection can carry another request. */
export async function readResponse(
  connection: HttpConnection,
  { target, bodyBytesMax, errorBodyBytesMax = ERROR_BODY_BYTES_MAX }: BodyOptions,
): Promise<{ readonly response: HttpResponse; readonly isReusable: boolean }> {
  const { status, headers, isKeptAlive } = await readHead(connection);
  const isSuccess = status < 300;
  const sink = isSuccess ? target : undefined;
  const limit = isSuccess ? Math.max(bodyBytesMax, sink?.length ?? 0) : errorBodyBytesMax;
  const framing = WITHOUT_BODY.includes(status) ? 0 : framingOf(headers);
  let body: Uint8Array | null;
  if (framing === "chunked") body = await readChunked(connection, limit);
  else if (framing === "close") body = await readUntilClosed(connection, limit);
  else if (framing === sink?.length) body = await readFully(connection, sink);
  else body = framing > limit ? null : await readFully(connection, new Uint8Array(framing));
  if (sink !== undefined && body !== sink && body?.length === sink.length) {
    sink.set(body);
    body = sink;
  }
  const isReusable = isKeptAlive && body !== null && framing !== "close";
  return { response: { status, headers, body }, isReusable };
}

async function readHead(connection: HttpConnection): Promise<Head> {
  for (let interim = 0; interim <= INTERIM_RESPONSES_MAX; interim++) {
    const match = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: |$)/.exec(await connection.readLine());
    if (match === null) break;
    const status = Number(match[2]);
    const headers = await readFields(connection);
    const isKeptAlive = match[1] === "1" && !/\bclose\b/i.test(headers.connection ?? "");
    if (status >= 200) return { status, headers, isKeptAlive };
  }
  throw invalid("status line");
}

/** Reads headers or trailers. The values of a repeated name are joined. */
async function readFields(connection: HttpConnection): Promise<Head["headers"]> {
  const fields: Record<string, string> = Object.create(null);
  for (let count = 0, bytes = 0; count <= FIELDS_MAX; count++) {
    const line = await connection.readLine();
    if (line === "") return fields;
    bytes += line.length;
    if (bytes > FIELD_BYTES_MAX) throw new Error(`the headers exceed ${FIELD_BYTES_MAX} bytes`);
    const name = /^([^\s:]+):/.exec(line)?.[1].toLowerCase();
    if (name === undefined) throw invalid("header");
    const value = line.slice(name.length + 1).trim();
    fields[name] = name in fields ? `${fields[name]}, ${value}` : value;
  }
  throw new Error(`the response has more than ${FIELDS_MAX} headers`);
}

/** Returns the length of the body, or how its end is marked. */
function framingOf(headers: Head["headers"]): number | "chunked" | "close" {
  const { "transfer-encoding": encoding, "content-length": length } = headers;
  if (encoding !== undefined) {
    if (encoding.toLowerCase() === "chunked" && length === undefined) return "chunked";
    throw invalid("Transfer-Encoding");
  }
  if (length === undefined) return "close";
  if (!/^\d+$/.test(length)) throw invalid("Content-Length");
  return Number(length);
}

async function readFully(connection: HttpConnection, target: Uint8Array): Promise<Uint8Array> {
  if (await connection.readInto(target) < target.length) throw incompleteResponse();
  return target;
}

async function readChunked(connection: HttpConnection, limit: number): Promise<Uint8Array | null> {
  const chunks: Uint8Array[] = [];
  for (let total = 0;;) {
    const digits = /^([\da-f]+)[ \t]*(?:;|$)/i.exec(await connection.readLine())?.[1];
    if (digits === undefined) throw invalid("chunk size");
    const size = parseInt(digits, 16);
    if (size === 0) break;
    total += size;
    if (total > limit) return null;
    chunks.push(await readFully(connection, new Uint8Array(size)));
    if (await connection.readLine() !== "") throw invalid("chunk");
  }
  await readFields(connection);
  return concatenate(chunks);
}

async function readUntilClosed(
  connection: HttpConnection,
  limit: number,
): Promise<Uint8Array | null> {
  const chunks: Uint8Array[] = [];
  for (let total = 0;;) {
    const chunk = new Uint8Array(UNFRAMED_READ_BYTES);
    const length = await connection.readInto(chunk);
    total += length;
    if (total > limit) return null;
    chunks.push(chunk.subarray(0, length));
    if (length < chunk.length) return concatenate(chunks);
  }
}

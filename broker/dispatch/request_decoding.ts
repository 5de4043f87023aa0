/** Decodes requests within the size limits: an ordinary request immediately, a large one incrementally. */
import type { Steps } from "../../lib/async/steps.ts";
import { decode, decodeInSteps } from "../../protocol/codec/codec.ts";
import { type InputLimits, NO_LIMIT, Reader, WorkLimitError } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { RequestHeader } from "../../protocol/headers.ts";
import type { Api, Decoded, Message } from "../../protocol/schema/schema.ts";
import { REQUEST_ELEMENTS_MAX } from "./api_handler.ts";

/** A request is large if it has more array elements than this; 256 bytes of a string count as one. */
const ORDINARY_WORK_MAX = 2048;

/** Valid requests use very long strings only for a few config values, such as certificates. */
const LONG_STRINGS_MAX = 256;

const LARGE: InputLimits = {
  numbersMax: REQUEST_ELEMENTS_MAX,
  longStringsMax: LONG_STRINGS_MAX,
  workMax: NO_LIMIT,
};
const ORDINARY: InputLimits = { ...LARGE, workMax: ORDINARY_WORK_MAX };

export interface DecodedRequest {
  readonly header: Decoded<typeof RequestHeader>;
  readonly request: Decoded<Message>;
}

/** The requests in one receive buffer share a reader, whose `DataView` costs as much as decoding a small request. */
const readers = new WeakMap<Uint8Array, Reader>();

/** Returns the reader for `decodeOrdinary`, which is valid until the next call. */
export function requestReader(bytes: Uint8Array, start: number, end: number): Reader {
  const known = readers.get(bytes);
  if (known !== undefined) return known.within(start, end);
  const reader = new Reader(bytes, start, end, REQUEST_ELEMENTS_MAX, ORDINARY);
  readers.set(bytes, reader);
  return reader;
}

const headerVersionOf = (api: Api, version: number) => isFlexible(api.request, version) ? 2 : 1;

/** Returns null if the request is large. Throws `DecodeError`. For `decodeBody`, see `ApiHandler.decode`. */
export function decodeOrdinary(
  api: Api,
  version: number,
  reader: Reader,
  decodeBody?: () => Decoded<Message> | null,
): DecodedRequest | null {
  try {
    const header = decode(RequestHeader, headerVersionOf(api, version), reader);
    const { pos, end } = reader;
    const request = decodeBody?.();
    if (request === null) reader.within(pos, end);
    return { header, request: request ?? decode(api.request, version, reader) };
  } catch (error) {
    if (error instanceof WorkLimitError) return null;
    throw error;
  }
}

/** Decodes a request of any size. Throws `DecodeError`. */
export function* decodeLarge(api: Api, version: number, bytes: Uint8Array): Steps<DecodedRequest> {
  const reader = new Reader(bytes, 0, bytes.length, REQUEST_ELEMENTS_MAX, LARGE);
  const header = yield* decodeInSteps(RequestHeader, headerVersionOf(api, version), reader);
  return { header, request: yield* decodeInSteps(api.request, version, reader) };
}

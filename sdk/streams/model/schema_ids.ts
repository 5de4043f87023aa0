/**
 * Schema ID headers. Such a header describes the bytes that it arrived with, and overrides their prefix. Operators
 * forward headers, so on an output record with other bytes it would make consumers decode garbage.
 */
import { schemaIdHeader, withoutSchemaId } from "../../../client/schema_registry/wire_format.ts";
import { usesSchemaIds } from "../../codecs/registry/schema_id_headers.ts";
import type { Codec } from "../api.d.ts";
import type { RawHeaders } from "./plan.ts";

/** The decoded key or value that a forwarded header arrived with. */
const origins = new WeakMap<Uint8Array, { readonly data: unknown; readonly format: string }>();

/** Returns the headers of a record whose key or value was decoded to `data`. */
export function inputHeaders(
  headers: RawHeaders,
  isKey: boolean,
  codec: Codec<unknown>,
  data: unknown,
): RawHeaders {
  const header = schemaIdHeader(headers, isKey);
  if (header === undefined) return headers;
  if (usesSchemaIds(codec)) return withoutSchemaId(headers, isKey);
  origins.set(header, { data, format: codec.format });
  return headers;
}

/** Keeps a schema ID header only if its key or value passed through, or if a processor set it. */
export function outputHeaders(
  headers: RawHeaders,
  isKey: boolean,
  codec: Codec<unknown>,
  data: unknown,
): RawHeaders {
  const header = schemaIdHeader(headers, isKey);
  if (header === undefined) return headers;
  const origin = origins.get(header);
  const isStale = origin !== undefined && (origin.data !== data || origin.format !== codec.format);
  return isStale || usesSchemaIds(codec) ? withoutSchemaId(headers, isKey) : headers;
}

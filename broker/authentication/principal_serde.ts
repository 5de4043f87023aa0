/**
 * Serializes a principal for forwarding, as `DefaultKafkaPrincipalBuilder` does: a version, then
 * the fields.
 */
import { decode, encode } from "../../protocol/codec/codec.ts";
import { DecodeError, Reader } from "../../protocol/codec/reader.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { DefaultPrincipalData } from "../../protocol/data/default_principal.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Principal } from "../../security/principal.ts";

const VERSION = 0;

export function serializePrincipal({ type, name, byToken }: Principal): Uint8Array {
  const writer = new Writer();
  writer.int16(VERSION);
  encode(
    DefaultPrincipalData,
    VERSION,
    { type, name, tokenAuthenticated: byToken === true },
    writer,
  );
  return writer.copy();
}

/** Throws PRINCIPAL_DESERIALIZATION_FAILURE if the bytes are not a valid principal. */
export function deserializePrincipal(bytes: Uint8Array | null): Principal {
  try {
    const reader = new Reader(bytes ?? new Uint8Array(0));
    const version = reader.int16();
    if (version !== VERSION) reader.fail(`Invalid principal data version ${version}`);
    const { type, name, tokenAuthenticated } = decode(DefaultPrincipalData, VERSION, reader);
    return tokenAuthenticated ? { type, name, byToken: true } : { type, name };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new KafkaError("PRINCIPAL_DESERIALIZATION_FAILURE", error.message);
  }
}

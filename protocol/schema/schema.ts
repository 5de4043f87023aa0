/**
 * The schema language for Kafka's messages.
 *
 * A message is declared as data: an object of fields in wire order, each with the versions that
 * have it. TypeScript types are inferred from it (`Decoded`, `Draft`), and `protocol/codec` turns
 * it into encoders and decoders. Declarations cover the features of Kafka 4.4's definitions:
 * versions, nullability, tags (KIP-482), defaults, fields that can be dropped silently in versions
 * that lack them (`ignorable`), and the one field that keeps its non-compact encoding in flexible
 * versions (`flexible: "none"`, the request header's client ID).
 */
import type { VersionRange } from "./versions.ts";

/** Bytes that an encoder writes by reference instead of copying them; see `Writer.records`. */
export interface RecordsSource {
  readonly byteLength: number;
  /**
   * Copies bytes into `target`, starting at position `from` of the source. Returns the number of
   * bytes copied, which is less than the size of `target` only at the end of the source.
   */
  copyTo(target: Uint8Array, from: number): number;
  /**
   * Sends the bytes starting at `from` with `send`, if they are stored in a file. Returns the
   * number of bytes sent, or 0 if the caller must use `copyTo`. Absent if the source is never
   * file-backed.
   */
  sendTo?(send: SendFile, from: number): number;
  /** Whether `copyTo` can copy a range without waiting for a disk. Absent if it always can. */
  isCached?(from: number, length: number): boolean;
  /**
   * Copies bytes that are not cached, off the event loop. Resolves to their number, which may be
   * less than requested, and is 0 if they no longer exist. Present if `isCached` is.
   */
  copyInBackground?(target: Uint8Array, from: number): Promise<number>;
}

/**
 * Sends part of an open file by its descriptor, without copying (sendfile). Returns the number of
 * bytes sent, or 0 if none can be sent now.
 */
export type SendFile = (file: number, position: number, length: number) => number;

/** An undeclared tagged field, retained so that it survives re-encoding. */
export interface RawTaggedField {
  readonly tag: number;
  readonly data: Uint8Array;
}

export type PrimitiveKind =
  | "bool"
  | "int8"
  | "int16"
  | "uint16"
  | "int32"
  | "uint32"
  | "int64"
  | "wideInt64"
  | "float64"
  | "uuid"
  | "string"
  | "bytes"
  | "records";

export type FieldKind = PrimitiveKind | "array" | "struct";

export interface FieldOptions {
  /** The versions in which the field is nullable. */
  readonly nullable?: VersionRange;
  /** The tag number. `tagged` gives the versions in which the field is tagged. */
  readonly tag?: number;
  readonly tagged?: VersionRange;
  /** The value if a version lacks the field. Defaults to 0, false, "", empty or the zero UUID. */
  // deno-lint-ignore no-explicit-any
  readonly default?: any;
  /** In versions that lack the field, a non-default value is dropped instead of rejected. */
  readonly ignorable?: true;
  readonly flexible?: "none";
}

declare const DECODED: unique symbol;
declare const DRAFT: unique symbol;

/** A declared field. `D` is the decoded type, and `E` is the type that an encoder accepts. */
export interface Field<D = unknown, E = unknown> extends FieldOptions {
  readonly kind: FieldKind;
  readonly versions: VersionRange;
  readonly element?: Field;
  readonly struct?: Struct;
  readonly [DECODED]?: D;
  readonly [DRAFT]?: E;
}

export type Fields = { readonly [name: string]: Field };

/** A named group of fields, in wire order. */
export interface Struct<F extends Fields = Fields> {
  readonly name: string;
  readonly fields: F;
}

/** A top-level struct, which has its own version on the wire. */
export interface Message<F extends Fields = Fields> extends Struct<F> {
  readonly versions: VersionRange;
  /** The versions that use compact lengths and tagged fields (KIP-482). */
  readonly flexible: VersionRange;
  /** True if the latest version is unstable and therefore not advertised. */
  readonly latestUnstable: boolean;
}

type Nullable<T, O> = O extends { nullable: string } ? T | null : T;

/**
 * The result of decoding: all fields in schema order, with defaults for those that the version
 * lacks.
 */
export type DecodedFields<F extends Fields> =
  & { -readonly [K in keyof F]: F[K] extends Field<infer D, infer _E> ? D : never }
  & { unknownTaggedFields?: RawTaggedField[] };

/** The input for encoding: any field can be omitted to use its default. */
export type DraftFields<F extends Fields> =
  & { [K in keyof F]?: F[K] extends Field<infer _D, infer E> ? E : never }
  & { unknownTaggedFields?: readonly RawTaggedField[] };

/** The decoded form of a message declaration: `Decoded<typeof HeartbeatRequest>`. */
export type Decoded<M> = M extends Struct<infer F> ? DecodedFields<F> : never;

/** The encoder input for a message declaration: `Draft<typeof HeartbeatResponse>`. */
export type Draft<M> = M extends Struct<infer F> ? DraftFields<F> : never;

type Scalar<T> = <const O extends FieldOptions = Record<never, never>>(
  versions: VersionRange,
  options?: O,
) => Field<Nullable<T, O>, Nullable<T, O>>;

function scalar<T>(kind: PrimitiveKind): Scalar<T> {
  return (versions, options) => ({ kind, versions, ...options });
}

export const bool = scalar<boolean>("bool");
export const int8 = scalar<number>("int8");
export const int16 = scalar<number>("int16");
export const uint16 = scalar<number>("uint16");
export const int32 = scalar<number>("int32");
export const uint32 = scalar<number>("uint32");

/**
 * An int64 as a `number`. Beyond the safe range it decodes to plus or minus Infinity, which
 * encodes as the largest or smallest int64, so that "unlimited" keeps its meaning.
 */
export const int64 = scalar<number>("int64");

/**
 * An int64 as a bigint, for values such as hashes that need all 64 bits. Do not use it on a hot
 * path.
 */
export const wideInt64 = scalar<bigint>("wideInt64");
export const float64 = scalar<number>("float64");

/** A UUID in Kafka's string format: URL-safe base64 without padding, 22 characters. */
export const uuid = scalar<string>("uuid");
export const string = scalar<string>("string");

/** Bytes that are copied out of the frame, so they are safe to retain. */
export const bytes = scalar<Uint8Array>("bytes");

/** Record batches, as a view into the frame: they are only valid while the frame is. */
export function records<const O extends FieldOptions = Record<never, never>>(
  versions: VersionRange,
  options?: O,
): Field<Nullable<Uint8Array, O>, Nullable<Uint8Array | RecordsSource, O>> {
  return { kind: "records", versions, ...options };
}

/** Declares a named struct, to be used by `of` or as the element of `array`. */
export function struct<const F extends Fields>(name: string, fields: F): Struct<F> {
  return { name, fields };
}

/** A field that holds one struct. */
export function of<const F extends Fields, const O extends FieldOptions = Record<never, never>>(
  versions: VersionRange,
  type: Struct<F>,
  options?: O,
): Field<Nullable<DecodedFields<F>, O>, Nullable<DraftFields<F>, O>> {
  return { kind: "struct", versions, struct: type, ...options };
}

/** A field that holds an array of structs. */
export function array<
  const F extends Fields,
  const O extends FieldOptions = Record<never, never>,
>(
  versions: VersionRange,
  type: Struct<F>,
  options?: O,
): Field<Nullable<DecodedFields<F>[], O>, Nullable<readonly DraftFields<F>[], O>> {
  const element: Field = { kind: "struct", versions, struct: type };
  return { kind: "array", versions, element, ...options };
}

/** A field that holds an array of scalars: `list("0+", int32)`. */
export function list<T, const O extends FieldOptions = Record<never, never>>(
  versions: VersionRange,
  type: Scalar<T>,
  options?: O,
): Field<Nullable<T[], O>, Nullable<readonly T[], O>> {
  return { kind: "array", versions, element: type(versions), ...options };
}

export interface MessageVersions {
  readonly versions: VersionRange;
  readonly flexible: VersionRange;
  readonly latestUnstable?: boolean;
}

/** Declares a message with the versions it exists in. */
export function message<const F extends Fields>(
  name: string,
  { versions, flexible, latestUnstable = false }: MessageVersions,
  fields: F,
): Message<F> {
  return { name, versions, flexible, latestUnstable, fields };
}

/** The listeners on which Kafka serves an API. */
export type ListenerRole = "broker" | "controller";

/** An API: its key, request, response and listener types. */
export interface Api<Q extends Fields = Fields, S extends Fields = Fields> {
  readonly key: number;
  /** Kafka's name, without `Request` or `Response`. */
  readonly name: string;
  readonly request: Message<Q>;
  readonly response: Message<S>;
  readonly listeners: readonly ListenerRole[];
}

/**
 * Declares an API from its request and response. Throws if their names or versions do not match.
 */
export function api<const Q extends Fields, const S extends Fields>(
  key: number,
  request: Message<Q>,
  response: Message<S>,
  listeners: readonly ListenerRole[],
): Api<Q, S> {
  const name = request.name.replace(/Request$/, "");
  if (response.name !== `${name}Response` || request.versions !== response.versions) {
    throw new TypeError(`${request.name} and ${response.name} do not belong to one API`);
  }
  return { key, name, request, response, listeners };
}

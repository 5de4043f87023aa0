/**
 * Lets operators encode into pooled memory, because a dedicated buffer costs more than encoding most values. Other
 * callers of `Codec.encode` get a dedicated one, since they may use its `buffer` property.
 */
import { allocate } from "../runtime/bytes.ts";

export type Allocate = (length: number) => Uint8Array;
type Encode<T> = (value: T) => Uint8Array;

type Encoders = WeakMap<Encode<never>, Encode<never>>;

/** Each library is a separate bundle, and accepts the codecs of the others. */
const SHARED = Symbol.for("takhin.pooledEncoders");
const pooledEncoders: Encoders = (globalThis as { [SHARED]?: Encoders })[SHARED] ??= new WeakMap();

export const allocateDedicated: Allocate = (length) => new Uint8Array(length);

/** Returns a codec's `encode` function. `encode` must return new bytes from each call. */
export function poolable<T>(encode: (value: T, allocate: Allocate) => Uint8Array): Encode<T> {
  const dedicated = (value: T) => encode(value, allocateDedicated);
  pooledEncoders.set(dedicated, (value: T) => encode(value, allocate));
  return dedicated;
}

/** Undefined unless `encode` came from `poolable`. */
export function pooledEncoder<T>(encode: Encode<T>): Encode<T> | undefined {
  return pooledEncoders.get(encode) as Encode<T> | undefined;
}

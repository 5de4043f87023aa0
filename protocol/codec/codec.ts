/**
 * Encodes and decodes declared messages. Codecs are compiled lazily per version, or interpreted if
 * the runtime forbids code generation.
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { Decoded, Draft, Fields, Message } from "../schema/schema.ts";
import {
  compileDecoder,
  compileDecoderInSteps,
  compileEncoder,
  compileEncoderInSteps,
  type Decode,
  type DecodeInSteps,
  type Encode,
  type EncodeInSteps,
} from "./compile.ts";
import { interpretDecode, interpretEncode } from "./interpret.ts";
import { Reader } from "./reader.ts";
import { Writer } from "./writer.ts";

interface Compiled {
  readonly decoders: (Decode | undefined)[];
  readonly decodersInSteps: (DecodeInSteps | undefined)[];
  readonly encoders: (Encode | undefined)[];
  readonly encodersInSteps: (EncodeInSteps | undefined)[];
}

const compiled = new WeakMap<object, Compiled>();

const canCompile = (() => {
  try {
    return new Function("return true")() === true;
  } catch {
    return false; // Code generation from strings is disabled, so fall back to the interpreter.
  }
})();

function codecsOf(message: object): Compiled {
  let codecs = compiled.get(message);
  if (codecs === undefined) {
    codecs = { decoders: [], decodersInSteps: [], encoders: [], encodersInSteps: [] };
    compiled.set(message, codecs);
  }
  return codecs;
}

function decoderOf(message: Message, version: number): Decode {
  const { decoders } = codecsOf(message);
  return decoders[version] ??= canCompile
    ? compileDecoder(message, version)
    : (reader) => interpretDecode(message, version, reader);
}

function encoderOf(message: Message, version: number): Encode {
  const { encoders } = codecsOf(message);
  return encoders[version] ??= canCompile
    ? compileEncoder(message, version)
    : (writer, value) => interpretEncode(message, version, value, writer);
}

function encoderInStepsOf(message: Message, version: number): EncodeInSteps {
  const { encodersInSteps } = codecsOf(message);
  return encodersInSteps[version] ??= canCompile
    ? compileEncoderInSteps(message, version)
    // deno-lint-ignore require-yield -- the interpreter runs in one step.
    : function* (writer, value) {
      interpretEncode(message, version, value, writer);
    };
}

/** Decodes a message at the reader's position. Throws `DecodeError` if the input is malformed. */
export function decode<F extends Fields>(
  message: Message<F>,
  version: number,
  reader: Reader,
): Decoded<Message<F>> {
  return decoderOf(message, version)(reader) as Decoded<Message<F>>;
}

/** Like `decode`, but yields between array elements. The reader's bytes must stay valid until it returns. */
export function* decodeInSteps<F extends Fields>(
  message: Message<F>,
  version: number,
  reader: Reader,
): Steps<Decoded<Message<F>>> {
  if (!canCompile) return decode(message, version, reader);
  const decoder = codecsOf(message).decodersInSteps[version] ??= compileDecoderInSteps(
    message,
    version,
  );
  return (yield* decoder(reader)) as Decoded<Message<F>>;
}

/**
 * Encodes a message at the writer's position, with defaults for omitted fields. Throws
 * `EncodeError` if the version cannot represent the value.
 */
export function encode<F extends Fields>(
  message: Message<F>,
  version: number,
  value: Draft<Message<F>>,
  writer: Writer,
): void {
  encoderOf(message, version)(writer, value as Record<string, unknown>);
}

/**
 * Like `encode`, but yields between array elements. Use it for messages with thousands of elements.
 */
export function* encodeInSteps<F extends Fields>(
  message: Message<F>,
  version: number,
  value: Draft<Message<F>>,
  writer: Writer,
): Steps<void> {
  for (const _ of encoderInStepsOf(message, version)(writer, value as Record<string, unknown>)) {
    if (writer.needsPacedGrowth) yield* writer.growInSteps();
    yield;
  }
}

/** Decodes a message that spans all of `bytes`. Trailing bytes are an error. */
export function decodeBytes<F extends Fields>(
  message: Message<F>,
  version: number,
  bytes: Uint8Array,
): Decoded<Message<F>> {
  const reader = new Reader(bytes);
  const value = decode(message, version, reader);
  if (reader.remaining > 0) {
    reader.fail(`${reader.remaining} bytes left over after ${message.name}`);
  }
  return value;
}

/** Encodes a message into a new buffer. */
export function encodeBytes<F extends Fields>(
  message: Message<F>,
  version: number,
  value: Draft<Message<F>>,
): Uint8Array {
  const writer = new Writer();
  encode(message, version, value, writer);
  return writer.finish();
}

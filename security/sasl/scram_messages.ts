/** Parses and formats SCRAM messages (RFC 5802). */
import { SaslAuthenticationError } from "./exchange.ts";

/** No field may contain a comma. In a name, `=` may appear only in `=2C` and `=3D`. */
const VALUE = "[\\x01-\\x2b\\x2d-\\x7f]+";
const NAME = "(?:[\\x01-\\x2b\\x2d-\\x3c\\x3e-\\x7f]|=2C|=3D)+";
const PRINTABLE = "[\\x21-\\x2b\\x2d-\\x7e]+";
const BASE64 = "(?:[a-zA-Z0-9/+]{4})*(?:[a-zA-Z0-9/+]{3}=|[a-zA-Z0-9/+]{2}==)?";
const EXTENSIONS = `(?:,[A-Za-z]+=${VALUE})*`;

/**
 * Channel binding is not supported (`n`). As in Kafka, a mandatory extension (`m=`) is skipped and
 * not signed.
 */
const CLIENT_FIRST = new RegExp(
  `^n,(?:a=(${NAME}))?,(?:m=${VALUE},)?(n=(${NAME}),r=(${PRINTABLE})(${EXTENSIONS}))$`,
);
const SERVER_FIRST = new RegExp(`^r=(${PRINTABLE}),s=(${BASE64}),i=([0-9]{1,9})${EXTENSIONS}$`);
const CLIENT_FINAL = new RegExp(`^(c=${BASE64},r=(${PRINTABLE})${EXTENSIONS}),p=(${BASE64})$`);
const SERVER_FINAL = new RegExp(`^(?:e=(${VALUE})|v=(${BASE64})${EXTENSIONS})$`);

const TOKEN_EXTENSION = /^tokenauth=[Tt][Rr][Uu][Ee]$/;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export const scramBytes = (text: string): Uint8Array => encoder.encode(text);

function match(pattern: RegExp, message: Uint8Array, messageName: string): RegExpExecArray {
  const found = pattern.exec(decoder.decode(message));
  if (found === null) {
    throw new SaslAuthenticationError(`Invalid SCRAM ${messageName} message format`);
  }
  return found;
}

export const encodeName = (name: string) => name.replaceAll("=", "=3D").replaceAll(",", "=2C");
const decodeName = (name: string) => name.replaceAll("=2C", ",").replaceAll("=3D", "=");

export interface ClientFirst {
  readonly authorizationId: string;
  readonly user: string;
  readonly nonce: string;
  /** Whether `user` is a delegation token ID (KIP-48). */
  readonly isToken: boolean;
  /**
   * client-first-message-bare: the message without its GS2 header, which is part of the
   * AuthMessage.
   */
  readonly bare: string;
}

export function parseClientFirst(message: Uint8Array): ClientFirst {
  const [, authorizationId, bare, name, nonce, extensions] = match(
    CLIENT_FIRST,
    message,
    "client first",
  );
  return {
    authorizationId: decodeName(authorizationId ?? ""),
    user: decodeName(name),
    nonce,
    isToken: extensions.split(",").some((each) => TOKEN_EXTENSION.test(each)),
    bare,
  };
}

export interface ServerFirst {
  readonly nonce: string;
  readonly salt: Uint8Array;
  readonly iterations: number;
}

export const serverFirstText = ({ nonce, salt, iterations }: ServerFirst) =>
  `r=${nonce},s=${salt.toBase64()},i=${iterations}`;

export function parseServerFirst(message: Uint8Array): ServerFirst {
  const [, nonce, salt, iterations] = match(SERVER_FIRST, message, "server first");
  return { nonce, salt: Uint8Array.fromBase64(salt), iterations: Number(iterations) };
}

export interface ClientFinal {
  readonly nonce: string;
  readonly proof: Uint8Array;
  readonly withoutProof: string;
}

export function parseClientFinal(message: Uint8Array): ClientFinal {
  const [, withoutProof, nonce, proof] = match(CLIENT_FINAL, message, "client final");
  return { withoutProof, nonce, proof: Uint8Array.fromBase64(proof) };
}

/** Returns the server signature, which proves that the server has the user's credential. */
export function parseServerFinal(message: Uint8Array): Uint8Array {
  const [, error, signature] = match(SERVER_FINAL, message, "server final");
  if (error !== undefined) {
    throw new SaslAuthenticationError(`the server rejected SCRAM authentication: ${error}`);
  }
  return Uint8Array.fromBase64(signature);
}

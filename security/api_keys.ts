/**
 * API keys have the form `takhin_NAME_SECRET`. The secret is 192 random bits and cannot be
 * brute-forced, so a single hash round is enough and verification takes microseconds.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import { type ApiKeyValue, parseApiKeyValue, type Role } from "../config/api_keys.ts";
import type { Random } from "../lib/random.ts";
import { parsePrincipal, type Principal, principalText } from "./principal.ts";
import type { RevocationCheck } from "./sasl/exchange.ts";

const SECRET_BYTES = 24;
const SALT_BYTES = 16;

const KEY = /^takhin_([A-Za-z0-9.-]+)_([0-9a-f]{48})$/;

/** The permissions and lifetime of a new key. */
export interface ApiKeyGrant {
  readonly role: Role;
  readonly principal: Principal | null;
  /** Unix time in milliseconds, or null if the key does not expire. */
  readonly expiresMs: number | null;
}

/** The identity that a verified key authenticates. */
export interface ApiKeyIdentity {
  readonly name: string;
  readonly principal: Principal;
  readonly role: Role;
  /** Unix time in milliseconds, or null if the key does not expire. */
  readonly expiresMs: number | null;
  /** Reports any change of the stored key, which includes its role and principal. */
  readonly revocation: RevocationCheck;
}

const hashOf = (salt: Uint8Array, secret: string) =>
  createHash("sha256").update(salt).update(secret).digest();

/** Whether a string is a well-formed API key. */
export const isApiKey = (text: string) => KEY.test(text);

/** Whether a string has the API key prefix, even if it is malformed. */
export const looksLikeApiKey = (text: string) => text.startsWith("takhin_");

/**
 * Generates a key. Returns it with the value to store, which contains only a salted hash of the
 * secret.
 */
export function createApiKey(
  name: string,
  { role, principal, expiresMs }: ApiKeyGrant,
  nowMs: number,
  random: Random,
): { readonly key: string; readonly value: ApiKeyValue } {
  const secret = random.bytes(SECRET_BYTES).toHex();
  const salt = random.bytes(SALT_BYTES);
  const value: ApiKeyValue = {
    role,
    ...principal === null ? {} : { principal: principalText(principal) },
    created: new Date(nowMs).toISOString(),
    ...expiresMs === null ? {} : { expires: new Date(expiresMs).toISOString() },
    salt: salt.toBase64(),
    hash: hashOf(salt, secret).toString("base64"),
  };
  return { key: `takhin_${name}_${secret}`, value };
}

/** An API key is invalid. The message is safe to log and to return to the client. */
export class ApiKeyError extends Error {
  override name = "ApiKeyError";
}

/**
 * Verifies a key and returns its identity. `valueOf` returns the stored value for a key name, or
 * null. Throws `ApiKeyError`.
 */
export function verifyApiKey(
  key: string,
  valueOf: (name: string) => string | null,
  nowMs: number,
): ApiKeyIdentity {
  const [, name, secret] = KEY.exec(key) ?? [];
  const text = name === undefined ? null : valueOf(name);
  // An unknown name and an incorrect secret get the same error, so that names cannot be probed.
  const unknown = () => new ApiKeyError("the API key is unknown or was revoked");
  if (text === null) throw unknown();
  const value = parseApiKeyValue(text);
  const hash = Uint8Array.fromBase64(value.hash);
  const presented = hashOf(Uint8Array.fromBase64(value.salt), secret);
  if (hash.length !== presented.length || !timingSafeEqual(hash, presented)) throw unknown();
  const expiresMs = value.expires === undefined ? null : Date.parse(value.expires);
  if (expiresMs !== null && expiresMs <= nowMs) {
    throw new ApiKeyError(`the API key ${name} expired at ${value.expires}`);
  }
  const principal = parsePrincipal(value.principal ?? "") ?? { type: "ApiKey", name };
  const revocation = () => valueOf(name) === text ? null : `the API key ${name} was revoked`;
  return { name, principal, role: value.role, expiresMs, revocation };
}

/**
 * SCRAM key derivation (RFC 5802): the credential that a server stores, and the keys for proofs.
 */
import { createHash, createHmac, pbkdf2, pbkdf2Sync } from "node:crypto";
import { promisify } from "node:util";
import { plainBytes } from "../../lib/bytes.ts";

/** A SCRAM mechanism, with its code from Kafka's `ScramMechanism`. */
export interface ScramMechanism {
  readonly name: string;
  readonly code: number;
  readonly hash: "sha256" | "sha512";
  readonly hashBytes: number;
}

export const SCRAM_SHA_256: ScramMechanism = {
  name: "SCRAM-SHA-256",
  code: 1,
  hash: "sha256",
  hashBytes: 32,
};
const SCRAM_SHA_512: ScramMechanism = {
  name: "SCRAM-SHA-512",
  code: 2,
  hash: "sha512",
  hashBytes: 64,
};
export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [SCRAM_SHA_256, SCRAM_SHA_512];

/** The allowed range of PBKDF2 iterations. */
export const SCRAM_ITERATIONS_MIN = 4096;
export const SCRAM_ITERATIONS_MAX = 16384;

/** A stored credential. It is enough to verify a client proof, but not to create one. */
export interface ScramCredential {
  readonly salt: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
  readonly iterations: number;
}

const derive = promisify(pbkdf2);

export function hmac({ hash }: ScramMechanism, key: Uint8Array, text: string): Uint8Array {
  return plainBytes(createHmac(hash, key).update(text).digest());
}

export function digest({ hash }: ScramMechanism, data: Uint8Array): Uint8Array {
  return plainBytes(createHash(hash).update(data).digest());
}

/** The arrays must have the same length. */
export const xor = (a: Uint8Array, b: Uint8Array): Uint8Array => a.map((byte, i) => byte ^ b[i]);

/**
 * Derives the SaltedPassword, which is enough to authenticate. Takes milliseconds, off the event
 * loop.
 */
export async function saltPassword(
  { hash, hashBytes }: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Promise<Uint8Array> {
  return plainBytes(await derive(password, salt, iterations, hashBytes, hash));
}

/** A blocking `saltPassword`, for use during startup. */
export const saltPasswordSync = (
  { hash, hashBytes }: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Uint8Array => plainBytes(pbkdf2Sync(password, salt, iterations, hashBytes, hash));

export const clientKeyOf = (mechanism: ScramMechanism, saltedPassword: Uint8Array) =>
  hmac(mechanism, saltedPassword, "Client Key");

export const serverKeyOf = (mechanism: ScramMechanism, saltedPassword: Uint8Array) =>
  hmac(mechanism, saltedPassword, "Server Key");

/** Derives the stored credential from a salted password. */
export function deriveScramCredential(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): ScramCredential {
  return {
    salt,
    iterations,
    storedKey: digest(mechanism, clientKeyOf(mechanism, saltedPassword)),
    serverKey: serverKeyOf(mechanism, saltedPassword),
  };
}

/** Derives the stored credential from a password. */
export async function createScramCredential(
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations = SCRAM_ITERATIONS_MIN,
): Promise<ScramCredential> {
  const salted = await saltPassword(mechanism, password, salt, iterations);
  return deriveScramCredential(mechanism, salted, salt, iterations);
}

/** Verifies and signs JSON Web Tokens. Only this file imports `jose`, and it does so lazily. */
import type { JWK, JWTVerifyGetKey } from "jose";
import { parsePlainJson } from "../text/plain_json.ts";

export type Claims = Readonly<Record<string, unknown>>;

/** The value of a possibly nested claim, or undefined. */
export function claimAt(claims: Claims, path: readonly string[]): unknown {
  let value: unknown = claims;
  for (const name of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) {
      return undefined;
    }
    value = (value as Claims)[name];
  }
  return value;
}

/** Asymmetric algorithms only: with HMAC, a published key would be enough to sign tokens. */
const ALGORITHMS = [
  ...["RS", "PS", "ES"].flatMap((family) => [`${family}256`, `${family}384`, `${family}512`]),
  "EdDSA",
  "Ed25519",
];

const JWKS_KEYS_MAX = 1_000;

/** The maximum number of keys tried for one token. It matters only if key IDs are absent or repeated. */
const CANDIDATE_KEYS_MAX = 8;

/** A public key from a JWKS. */
export class VerificationKey {
  /** Equal for two keys if both their ID and their key material are equal. */
  readonly fingerprint: string;
  private resolver: JWTVerifyGetKey | null = null;

  constructor(private readonly jwk: JWK) {
    const { kid, kty, crv, n, e, x, y } = jwk;
    this.fingerprint = JSON.stringify([kid, kty, crv, n, e, x, y]);
  }

  /** Whether a token with this header may have been signed with this key. */
  matches({ kid, alg }: JwtHeader): boolean {
    const keyType = alg.startsWith("ES") ? "EC" : alg.startsWith("Ed") ? "OKP" : "RSA";
    return this.jwk.kty === keyType && (kid === undefined || kid === this.jwk.kid);
  }

  /** The resolver also enforces the key's `alg`, `crv` and `key_ops`. */
  async resolve(): Promise<JWTVerifyGetKey> {
    const { createLocalJWKSet } = await import("jose");
    return this.resolver ??= createLocalJWKSet({ keys: [{ ...this.jwk, use: undefined }] });
  }
}

/** Which values of a key's `use` are accepted: only `sig`, also an absent one, or any. */
export type KeyUse = "sig" | "sig-or-absent" | "any";

/** Whether a key is complete, public, and meant for one of the allowed algorithms. */
function canVerify({ kty, alg, key_ops: operations, crv, n, e, x, y, d }: JWK): boolean {
  const material = kty === "RSA" ? n && e : kty === "EC" ? crv && x && y : crv === "Ed25519" && x;
  return Boolean(material) && d === undefined && (!alg || ALGORITHMS.includes(alg)) &&
    (!Array.isArray(operations) || operations.includes("verify"));
}

/**
 * Returns the signature keys of a JWKS document. An empty list is valid, because it revokes the last
 * key. Throws `SyntaxError`, which never quotes the input.
 */
export function parseJwks(text: string, keyUse: KeyUse): VerificationKey[] {
  let keys: unknown;
  try {
    keys = parsePlainJson(text)?.keys;
  } catch {
    throw new SyntaxError("the JWKS is not valid JSON");
  }
  if (!Array.isArray(keys) || keys.some((key) => typeof key?.kty !== "string")) {
    throw new SyntaxError('the JWKS must have a "keys" array of JSON web keys');
  }
  if (keys.length > JWKS_KEYS_MAX) {
    throw new SyntaxError(`the JWKS has ${keys.length} keys; the maximum is ${JWKS_KEYS_MAX}`);
  }
  const usable = (keys as JWK[]).filter(canVerify)
    .filter(({ use }) =>
      use === "sig" || keyUse === "any" || (keyUse === "sig-or-absent" && use === undefined)
    );
  if (usable.length === 0 && keys.length > 0) {
    throw new SyntaxError('the JWKS has no public signing key; check "use" and "alg" of its keys');
  }
  return usable.map((jwk) => new VerificationKey(jwk));
}

export interface JwtHeader {
  readonly alg: string;
  readonly kid: string | undefined;
}

/** Reads the unverified header. Rejects if the token is malformed or its algorithm is not allowed. */
export async function readJwtHeader(token: string): Promise<JwtHeader> {
  const { decodeProtectedHeader } = await import("jose");
  const { alg, kid } = decodeProtectedHeader(token);
  if (alg === undefined || !ALGORITHMS.includes(alg)) {
    throw new Error(`the token must be signed with one of ${ALGORITHMS.join(", ")}`);
  }
  return { alg, kid };
}

export interface VerifiedJwt {
  readonly claims: Claims;
  readonly key: VerificationKey;
}

/** Verifies the signature with one of `keys`, and `exp` and `nbf` if they are present. */
export async function verifyJwt(
  token: string,
  keys: readonly VerificationKey[],
  nowMs: number,
  clockSkewSeconds: number,
): Promise<VerifiedJwt> {
  const { base64url, errors, jwtVerify } = await import("jose");
  const options = {
    algorithms: ALGORITHMS,
    clockTolerance: clockSkewSeconds,
    currentDate: new Date(nowMs),
  };
  let failure: unknown = new Error("the token's signing key is not in the JWKS");
  for (const key of keys.slice(0, CANDIDATE_KEYS_MAX)) {
    try {
      await jwtVerify(token, await key.resolve(), options);
      // The library calls `JSON.parse`, which can misread a name such as "https:\/\/example.com".
      const payload = new TextDecoder().decode(base64url.decode(token.split(".")[1]));
      return { claims: parsePlainJson(payload), key };
    } catch (error) {
      // Claims are checked after the signature, so no other key would help.
      if (error instanceof errors.JWTExpired) throw error;
      if (error instanceof errors.JWTClaimValidationFailed) throw error;
      failure = error;
    }
  }
  throw failure;
}

/** Signs the claims with RS256. Rejects unless the key is an RSA key in PKCS #8 PEM. */
export async function signJwt(claims: Claims, privateKey: string, kid?: string): Promise<string> {
  const { importPKCS8, SignJWT } = await import("jose");
  const header = { alg: "RS256", typ: "JWT", kid };
  const key = await importPKCS8(privateKey, header.alg);
  return await new SignJWT({ ...claims }).setProtectedHeader(header).sign(key);
}

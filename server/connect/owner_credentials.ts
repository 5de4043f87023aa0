/** Ties a connector to the credential with which its config was written (ADR 18). */
import { createHash, pbkdf2Sync } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { Services } from "../../broker/dispatch/services.ts";
import { scramKey } from "../../cluster/image/access.ts";
import { apiKeyConfig, apiKeyNameOf, parseApiKeyValue } from "../../config/api_keys.ts";
import type { Owner, OwnerCredential } from "../../connect/store/connector.ts";
import type { DirectAuthenticator } from "../../security/direct_authenticator.ts";
import { ANONYMOUS, type Principal, principalText } from "../../security/principal.ts";
import { SCRAM_MECHANISMS } from "../../security/sasl/scram_keys.ts";
import { type Caller, revocationError } from "../../services/host/caller.ts";

/** Enough to notice a change. A fingerprint never authenticates a client. */
const FINGERPRINT_LENGTH = 8;
/** Guessing a PLAIN password from its fingerprint costs as much as for a SCRAM credential. */
const PLAIN_ITERATIONS = 4_096;
const CACHED_PASSWORDS_MAX = 4_096;

const plainCache = new LRUCache<string, string>({ max: CACHED_PASSWORDS_MAX });

const CLIENT_AUTH_KEY = /^(?:listener\.name\.(?:http|grpc)\.)?ssl\.client\.auth$/;
const ADDRESS_KEY = /^takhin\..*\.address$/;

export interface CredentialSources {
  readonly services: Pick<Services, "image" | "config" | "clock">;
  readonly users: Pick<DirectAuthenticator, "plainPasswordsOf" | "acceptsTokens">;
}

function fingerprintOf(stored: string | Uint8Array): string {
  return createHash("sha256").update(stored).digest("hex").slice(0, FINGERPRINT_LENGTH);
}

function scramFingerprints({ services: { image } }: CredentialSources, user: string): string[] {
  return SCRAM_MECHANISMS.flatMap(({ code }) => {
    const stored = image.scramCredentials.get(scramKey(code, user));
    return stored === undefined ? [] : fingerprintOf(stored.storedKey);
  });
}

function plainFingerprints({ users }: CredentialSources, user: string): string[] {
  return users.plainPasswordsOf(user).map((password) => {
    const key = `${user}\0${password}`;
    const fingerprint = plainCache.get(key) ??
      fingerprintOf(pbkdf2Sync(password, user, PLAIN_ITERATIONS, FINGERPRINT_LENGTH, "sha256"));
    plainCache.set(key, fingerprint);
    return fingerprint;
  });
}

const FINGERPRINTS = { scram: scramFingerprints, plain: plainFingerprints };

function userCredential(
  sources: CredentialSources,
  { type, name }: Principal,
): OwnerCredential | null {
  if (type !== "User") return null;
  for (const kind of ["scram", "plain"] as const) {
    const fingerprints = FINGERPRINTS[kind](sources, name);
    if (fingerprints.length > 0) return { kind, fingerprints };
  }
  return null;
}

/** Returns null unless the key exists, has not expired, and may write configs as the principal. */
function keyCredential(
  { services: { config, clock } }: CredentialSources,
  name: string,
  owner: Principal,
): Extract<OwnerCredential, { kind: "apiKey" }> | null {
  const text = config.value(apiKeyConfig(name)) ?? null;
  if (text === null) return null;
  const { role, principal = `ApiKey:${name}`, expires, hash } = parseApiKeyValue(text);
  const hasExpired = expires !== undefined && Date.parse(expires) <= clock.now();
  if (hasExpired || role !== "admin" || principal !== principalText(owner)) return null;
  return { kind: "apiKey", name, fingerprint: fingerprintOf(hash) };
}

/** Throws `KafkaError` if the caller's credential is no longer valid, so that it cannot bind its successor. */
export function callerCredential(sources: CredentialSources, caller: Caller): OwnerCredential {
  const error = revocationError(caller);
  if (error !== null) throw error;
  const { apiKey, principal } = caller;
  if (apiKey !== undefined) return keyCredential(sources, apiKey, principal) ?? { kind: "removed" };
  return userCredential(sources, principal) ?? { kind: "external" };
}

function mayBeExternal({ services: { config }, users }: CredentialSources): boolean {
  const isSet = (keys: RegExp, value: RegExp): boolean =>
    config.setKeys.some((key) => keys.test(key) && value.test(config.value(key) ?? ""));
  return users.acceptsTokens ||
    (isSet(CLIENT_AUTH_KEY, /required|requested/i) && isSet(ADDRESS_KEY, /https:/));
}

/** Earlier versions stored only the principal, so its current credential represents the original. */
function inferCredential(sources: CredentialSources, principal: Principal): OwnerCredential {
  if (principalText(principal) === principalText(ANONYMOUS)) return { kind: "external" };
  const user = userCredential(sources, principal);
  if (user !== null) return user;
  for (const key of sources.services.config.setKeys.sort()) {
    const name = apiKeyNameOf(key);
    const credential = name === null ? null : keyCredential(sources, name, principal);
    if (credential !== null) return credential;
  }
  return { kind: principal.type === "User" && mayBeExternal(sources) ? "external" : "removed" };
}

/** Returns the credential that the connector's record should have. It is the stored object if that is current. */
export function currentCredential(
  sources: CredentialSources,
  { principal, credential }: Owner,
): OwnerCredential {
  if (credential === undefined) return inferCredential(sources, principal);
  // A PLAIN user has no salt that distinguishes it from a later user with the same name and password.
  const isRemoved = credential.kind === "plain" &&
    sources.users.plainPasswordsOf(principal.name).length === 0;
  return isRemoved ? { kind: "removed" } : credential;
}

/** Returns why the owner's connectors must not run, or null if they may. */
export function ownerRevocation(sources: CredentialSources, owner: Owner): string | null {
  const { principal } = owner;
  const credential = currentCredential(sources, owner);
  switch (credential.kind) {
    case "external":
      return null;
    case "apiKey": {
      const { name, fingerprint } = credential;
      if (keyCredential(sources, name, principal)?.fingerprint === fingerprint) return null;
      return `the API key ${name} was revoked or replaced, or has expired`;
    }
    case "plain":
    case "scram": {
      const current = FINGERPRINTS[credential.kind](sources, principal.name);
      if (credential.fingerprints.every((each) => current.includes(each))) return null;
      return `${principalText(principal)} was removed or has a new password`;
    }
    default:
      return `${principalText(principal)} was removed, or is unknown to the task's broker`;
  }
}

/** Extracts the credentials from an HTTP request. */
import { isApiKey, looksLikeApiKey } from "../../../security/api_keys.ts";

export type Credentials =
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  /** A bearer token from an identity provider. */
  | { readonly kind: "token"; readonly token: string }
  /** The cookie of a browser that has logged in. */
  | { readonly kind: "session"; readonly id: string };

/** A malformed header. The message describes the expected format. */
export class CredentialsError extends Error {
  override name = "CredentialsError";
}

/** The name of the session cookie. A session is valid on one node only. */
export const sessionCookie = (nodeId: number) => `takhin_session_${nodeId}`;

export function readCookie(headers: Headers, name: string): string | null {
  for (const each of headers.get("cookie")?.split(";") ?? []) {
    const equals = each.indexOf("=");
    if (each.slice(0, equals).trim() === name) return each.slice(equals + 1).trim();
  }
  return null;
}

function parseBasicAuth(encoded: string): Credentials {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.fromBase64(encoded));
  } catch {
    throw new CredentialsError(
      "Authorization: Basic must be followed by base64-encoded username:password",
    );
  }
  const colon = text.indexOf(":");
  if (colon < 0) {
    throw new CredentialsError(
      "Authorization: Basic credentials must have a colon after the username",
    );
  }
  const user = text.slice(0, colon);
  const password = text.slice(colon + 1);
  // Many clients support only Basic authentication, so either field may hold an API key.
  const key = [password, user].find(isApiKey);
  return key === undefined ? { kind: "password", user, password } : { kind: "key", key };
}

/** Returns null if the request has no credentials. Throws `CredentialsError`. */
export function parseCredentials(headers: Headers, nodeId: number): Credentials | null {
  const authorization = headers.get("authorization");
  if (authorization !== null) {
    const [, scheme, value] = /^\s*(\S+)\s+(\S+)\s*$/.exec(authorization) ?? [];
    switch (scheme?.toLowerCase()) {
      case "basic":
        return parseBasicAuth(value);
      case "bearer":
        return looksLikeApiKey(value)
          ? { kind: "key", key: value }
          : { kind: "token", token: value };
      default:
        throw new CredentialsError("Authorization must be of the form Bearer KEY or Basic ...");
    }
  }
  const apiKey = headers.get("x-api-key");
  if (apiKey !== null) return { kind: "key", key: apiKey.trim() };
  const id = readCookie(headers, sessionCookie(nodeId));
  return id === null ? null : { kind: "session", id };
}

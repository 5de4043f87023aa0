/** What somebody shows who comes by HTTP. */
import { isApiKey, looksLikeApiKey } from "../../../security/api_keys.ts";

export type Credentials =
  | { readonly kind: "key"; readonly key: string; readonly isCookie: boolean }
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  /** A token of an identity provider. */
  | { readonly kind: "token"; readonly token: string }
  /** What a browser got when its user logged in by name and password. */
  | { readonly kind: "session"; readonly id: string };

/** A header that nobody can read; the message says what is expected. */
export class CredentialsError extends Error {
  override name = "CredentialsError";
}

/** The cookie that holds an API key, and that of a session: the latter is known to one node only. */
export const KEY_COOKIE = "takhin_key";
export const sessionCookie = (nodeId: number) => `takhin_session_${nodeId}`;

function cookieOf(headers: Headers, name: string): string | null {
  for (const each of headers.get("cookie")?.split(";") ?? []) {
    const equals = each.indexOf("=");
    if (each.slice(0, equals).trim() === name) return each.slice(equals + 1).trim();
  }
  return null;
}

/** Both cookies, whichever credential takes precedence. */
export function cookiesOf(
  headers: Headers,
  nodeId: number,
): { readonly key: string | null; readonly sessionId: string | null } {
  return {
    key: cookieOf(headers, KEY_COOKIE),
    sessionId: cookieOf(headers, sessionCookie(nodeId)),
  };
}

function basic(encoded: string): Credentials {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.fromBase64(encoded));
  } catch {
    throw new CredentialsError("Authorization: Basic is followed by user:password in base64");
  }
  const colon = text.indexOf(":");
  if (colon < 0) throw new CredentialsError("Authorization: Basic has no colon after the user");
  const [user, password] = [text.slice(0, colon), text.slice(colon + 1)];
  // Many programs know nothing but users and passwords.
  const key = [password, user].find(isApiKey);
  return key === undefined
    ? { kind: "password", user, password }
    : { kind: "key", key, isCookie: false };
}

/** Null where somebody shows nothing. Throws `CredentialsError`. */
export function credentialsOf(headers: Headers, nodeId: number): Credentials | null {
  const authorization = headers.get("authorization");
  if (authorization !== null) {
    const [, scheme, value] = /^\s*(\S+)\s+(\S+)\s*$/.exec(authorization) ?? [];
    switch (scheme?.toLowerCase()) {
      case "basic":
        return basic(value);
      case "bearer":
        return looksLikeApiKey(value)
          ? { kind: "key", key: value, isCookie: false }
          : { kind: "token", token: value };
      default:
        throw new CredentialsError("Authorization must be of the form Bearer KEY or Basic ...");
    }
  }
  const shown = headers.get("x-api-key");
  if (shown !== null) return { kind: "key", key: shown.trim(), isCookie: false };
  const { key, sessionId: id } = cookiesOf(headers, nodeId);
  if (key !== null) return { kind: "key", key, isCookie: true };
  return id === null ? null : { kind: "session", id };
}

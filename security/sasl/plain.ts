/** SASL/PLAIN (RFC 4616). The password is sent in cleartext, so use it only over TLS. */
import { createHash, timingSafeEqual } from "node:crypto";
import { userNamed } from "../principal.ts";
import {
  EMPTY_TOKEN,
  type RevocationCheck,
  SaslAuthenticationError,
  type SaslExchange,
} from "./exchange.ts";

const reject = (reason: string): never => {
  throw new SaslAuthenticationError(reason, reason);
};

/** Compares two secrets in constant time. */
function isSameSecret(a: string, b: string): boolean {
  const digest = (text: string) => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

/** `passwords` is keyed by user name. */
export function plainExchange(
  passwords: { get(user: string, offered: string): string | undefined },
  revocationOf?: (user: string, password: string) => RevocationCheck,
): SaslExchange {
  return {
    next(message) {
      const parts = new TextDecoder().decode(message).split("\0");
      if (parts.length !== 3) {
        const tokenCount = Math.min(parts.length, 4);
        reject(`Invalid SASL/PLAIN response: expected 3 tokens, got ${tokenCount}`);
      }
      const [authorizationId, user, password] = parts;
      if (user === "") reject("Authentication failed: username not specified");
      if (password.trim() === "") reject("Authentication failed: password not specified");
      const expected = passwords.get(user, password);
      if (!isSameSecret(password, expected ?? "") || expected === undefined) {
        reject("Authentication failed: Invalid username or password");
      }
      if (authorizationId !== "" && authorizationId !== user) {
        reject(
          "Authentication failed: Client requested an authorization id that is different from username",
        );
      }
      const revocation = revocationOf?.(user, password);
      return {
        bytes: EMPTY_TOKEN,
        identity: { principal: userNamed(user), expiresMs: null, revocation },
      };
    },
  };
}

interface PlainUser {
  readonly name: string;
  readonly password: string;
  readonly revocation: RevocationCheck;
}

/** The users of one listener, which can change while clients are authenticated. */
export class PlainUsers {
  /** An entry lasts as long as its password, so a user who is removed and added again gets a new one. */
  private users: ReadonlyMap<string, PlainUser> = new Map();
  private retained: PlainUser | undefined;

  /** `retained` is also accepted, even if `passwords` has another password for that user. */
  update(passwords: ReadonlyMap<string, string>, retained?: Omit<PlainUser, "revocation">): void {
    const users = Array.from(passwords, ([name, password]) => this.entryFor(name, password));
    this.retained = retained && this.entryFor(retained.name, retained.password);
    this.users = new Map(users.map((user) => [user.name, user]));
  }

  private entryFor(name: string, password: string): PlainUser {
    const existing = this.find(name, password);
    if (existing?.password === password) return existing;
    const revocation = () =>
      this.users.get(name) === entry || this.retained === entry
        ? null
        : "the PLAIN user was removed or has a new password";
    const entry: PlainUser = { name, password, revocation };
    return entry;
  }

  /** Returns the entry with which the caller must compare `password`. */
  private find(name: string, password: string): PlainUser | undefined {
    const { retained } = this;
    const isRetained = retained && isSameSecret(password, retained.password) &&
      retained.name === name;
    return isRetained ? retained : this.users.get(name);
  }

  has(user: string): boolean {
    return this.users.has(user);
  }

  passwordOf(user: string): string | undefined {
    return this.users.get(user)?.password;
  }

  exchange(): SaslExchange {
    return plainExchange(
      { get: (user, password) => this.find(user, password)?.password },
      (user, password) => this.find(user, password)!.revocation,
    );
  }
}

/** Encodes the client's initial response. */
export const plainMessage = (user: string, password: string): Uint8Array =>
  new TextEncoder().encode(`\0${user}\0${password}`);

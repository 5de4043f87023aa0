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
  passwords: Pick<ReadonlyMap<string, string>, "get">,
  revocationOf?: (user: string) => RevocationCheck,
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
      const expected = passwords.get(user);
      if (!isSameSecret(password, expected ?? "") || expected === undefined) {
        reject("Authentication failed: Invalid username or password");
      }
      if (authorizationId !== "" && authorizationId !== user) {
        reject(
          "Authentication failed: Client requested an authorization id that is different from username",
        );
      }
      const revocation = revocationOf?.(user);
      return {
        bytes: EMPTY_TOKEN,
        identity: { principal: userNamed(user), expiresMs: null, revocation },
      };
    },
  };
}

interface PlainUser {
  readonly password: string;
  readonly revocation: RevocationCheck;
}

/** The users of one listener, which can change while clients are authenticated. */
export class PlainUsers {
  /** An entry lasts as long as its password, so a user who is removed and added again gets a new one. */
  private users: ReadonlyMap<string, PlainUser> = new Map();

  update(passwords: ReadonlyMap<string, string>): void {
    this.users = new Map(Array.from(passwords, ([user, password]) => {
      const existing = this.users.get(user);
      return [user, existing?.password === password ? existing : this.create(user, password)];
    }));
  }

  private create(user: string, password: string): PlainUser {
    const revocation = () =>
      this.users.get(user) === entry ? null : "the PLAIN user was removed or has a new password";
    const entry: PlainUser = { password, revocation };
    return entry;
  }

  has(user: string): boolean {
    return this.users.has(user);
  }

  passwordOf(user: string): string | undefined {
    return this.users.get(user)?.password;
  }

  exchange(): SaslExchange {
    return plainExchange(
      { get: (user) => this.passwordOf(user) },
      (user) => this.users.get(user)!.revocation,
    );
  }
}

/** Encodes the client's initial response. */
export const plainMessage = (user: string, password: string): Uint8Array =>
  new TextEncoder().encode(`\0${user}\0${password}`);

/** The server side of SCRAM (RFC 5802, RFC 7677), without channel binding. */
import { timingSafeEqual } from "node:crypto";
import type { Random } from "../../lib/random.ts";
import { type Principal, userNamed } from "../principal.ts";
import { redactSecrets } from "../redact.ts";
import {
  IllegalSaslStateError,
  type RevocationCheck,
  SaslAuthenticationError,
  type SaslExchange,
  type SaslReply,
} from "./exchange.ts";
import {
  digest,
  hmac,
  SCRAM_ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism,
  xor,
} from "./scram_keys.ts";
import {
  type ClientFirst,
  parseClientFinal,
  parseClientFirst,
  scramBytes,
  serverFirstText,
} from "./scram_messages.ts";

const NONCE_BYTES = 18;

export interface RevocableCredential extends ScramCredential {
  readonly revocation?: RevocationCheck;
}

/**
 * The SCRAM credential of a delegation token: the ID is the user name and the HMAC is the password
 * (KIP-48).
 */
export interface TokenCredential extends RevocableCredential {
  readonly owner: Principal;
  readonly expiresMs: number;
}

/** Looks up credentials. Both methods return null for an unknown user or token. */
export interface ScramUsers {
  credentialOf(mechanism: ScramMechanism, user: string): RevocableCredential | null;
  tokenOf(mechanism: ScramMechanism, id: string): Promise<TokenCredential | null>;
}

/** The state after the client-first message. */
interface Challenge {
  readonly user: Principal;
  readonly expiresMs: number | null;
  readonly credential: RevocableCredential;
  /** The server's part of the nonce. */
  readonly serverNonce: string;
  /** The messages so far, which form the start of the signed AuthMessage. */
  readonly transcript: string;
}

class ScramExchange implements SaslExchange {
  private challenge: Challenge | null = null;

  constructor(
    private readonly mechanism: ScramMechanism,
    private readonly users: ScramUsers,
    private readonly random: Random,
  ) {}

  next(message: Uint8Array): SaslReply | Promise<SaslReply> {
    return this.challenge === null ? this.start(message) : this.finish(message, this.challenge);
  }

  private start(message: Uint8Array): SaslReply | Promise<SaslReply> {
    const first = parseClientFirst(message);
    const { user, isToken } = first;
    if (isToken) {
      return this.users.tokenOf(this.mechanism, user).then((token) => {
        if (token === null) throw new SaslAuthenticationError("unknown delegation token");
        const owner: Principal = { ...token.owner, byToken: true };
        return this.challengeFor(first, token, owner, token.expiresMs);
      });
    }
    const credential = this.users.credentialOf(this.mechanism, user);
    if (credential === null) {
      throw new SaslAuthenticationError(`user ${redactSecrets(user)} has no SCRAM credential`);
    }
    return this.challengeFor(first, credential, userNamed(user), null);
  }

  private challengeFor(
    { user: name, authorizationId, nonce: clientNonce, bare }: ClientFirst,
    credential: RevocableCredential,
    user: Principal,
    expiresMs: number | null,
  ): SaslReply {
    if (authorizationId !== "" && authorizationId !== name) {
      const reason =
        "Authentication failed: Client requested an authorization id that is different from username";
      throw new SaslAuthenticationError(reason, reason);
    }
    const { salt, iterations } = credential;
    if (iterations < SCRAM_ITERATIONS_MIN) {
      throw new SaslAuthenticationError(
        `the SCRAM credential of ${name} has ${iterations} iterations; the minimum is ` +
          `${SCRAM_ITERATIONS_MIN}`,
      );
    }
    const serverNonce = this.random.bytes(NONCE_BYTES).toBase64();
    const text = serverFirstText({ nonce: clientNonce + serverNonce, salt, iterations });
    this.challenge = {
      user,
      expiresMs,
      credential,
      serverNonce,
      transcript: `${bare},${text}`,
    };
    return { bytes: scramBytes(text), identity: null };
  }

  private finish(message: Uint8Array, challenge: Challenge): SaslReply {
    const { credential, transcript, user: principal, expiresMs } = challenge;
    const { nonce, proof, withoutProof } = parseClientFinal(message);
    // Before 2.6.1, librdkafka repeats the client nonce. Its proof covers the nonce as it was sent.
    if (!nonce.endsWith(challenge.serverNonce)) {
      throw new SaslAuthenticationError("Invalid client nonce in the final client message");
    }
    const { mechanism } = this;
    const { storedKey, serverKey, revocation } = credential;
    const signed = `${transcript},${withoutProof}`;
    if (proof.length !== mechanism.hashBytes) {
      throw new IllegalSaslStateError(
        `invalid client proof: got ${proof.length} bytes, expected ${mechanism.hashBytes}`,
      );
    }
    const isProofValid = timingSafeEqual(
      digest(mechanism, xor(proof, hmac(mechanism, storedKey, signed))),
      storedKey,
    );
    if (!isProofValid) throw new SaslAuthenticationError("incorrect password");
    // The client decides how long the exchange takes, and the credential may have changed meanwhile.
    const revoked = revocation?.() ?? null;
    if (revoked !== null) throw new SaslAuthenticationError(revoked);
    const signature = hmac(mechanism, serverKey, signed).toBase64();
    return { bytes: scramBytes(`v=${signature}`), identity: { principal, expiresMs, revocation } };
  }
}

export const scramExchange = (
  mechanism: ScramMechanism,
  users: ScramUsers,
  random: Random,
): SaslExchange => new ScramExchange(mechanism, users, random);

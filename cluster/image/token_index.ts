/** Finds delegation tokens by HMAC, computing each token's HMAC only once. */
import { createHash } from "node:crypto";
import type { Steps } from "../../lib/async/steps.ts";
import type { DelegationToken } from "./access.ts";

type Tokens = ReadonlyMap<string, DelegationToken>;

/** The length of an HMAC-SHA-512. */
const HMAC_BYTES = 64;

/** The index holds digests, so that the duration of a lookup reveals nothing about an HMAC. */
const digestOf = (hmac: Uint8Array) => createHash("sha256").update(hmac).digest("base64");

export class TokenIndex {
  private readonly idsByDigest = new Map<string, string>();
  private readonly digestsById = new Map<string, string>();
  private indexed: Tokens | null = null;

  constructor(private readonly hmacOf: (tokenId: string) => Uint8Array) {}

  *find(hmac: Uint8Array, tokens: Tokens): Steps<DelegationToken | undefined> {
    if (hmac.length !== HMAC_BYTES) return undefined;
    const digest = digestOf(hmac);
    if (!this.idsByDigest.has(digest) && tokens !== this.indexed) yield* this.update(tokens);
    const id = this.idsByDigest.get(digest);
    return id === undefined ? undefined : tokens.get(id);
  }

  private *update(tokens: Tokens): Steps<void> {
    for (const [id, digest] of this.digestsById) {
      yield;
      if (tokens.has(id)) continue;
      this.digestsById.delete(id);
      this.idsByDigest.delete(digest);
    }
    for (const id of tokens.keys()) {
      yield;
      if (this.digestsById.has(id)) continue;
      const digest = digestOf(this.hmacOf(id));
      this.digestsById.set(id, digest);
      this.idsByDigest.set(digest, id);
    }
    this.indexed = tokens;
  }
}

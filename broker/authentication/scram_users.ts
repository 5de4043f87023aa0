/** Looks up SCRAM credentials and delegation tokens in the cluster metadata. */
import { LRUCache } from "lru-cache";
import { tokenHmac, tokenSecret } from "../../cluster/controller/delegation_tokens.ts";
import { scramKey } from "../../cluster/image/access.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Random } from "../../lib/random.ts";
import { parsePrincipal } from "../../security/principal.ts";
import { IllegalSaslStateError } from "../../security/sasl/exchange.ts";
import { type HashQueue, TooManyAuthenticationsError } from "../../security/sasl/hash_queue.ts";
import {
  createScramCredential,
  type ScramCredential,
  type ScramMechanism,
} from "../../security/sasl/scram_keys.ts";
import type {
  RevocableCredential,
  ScramUsers,
  TokenCredential,
} from "../../security/sasl/scram_server.ts";

/** The maximum number of cached token credentials. Deriving one takes milliseconds. */
const CACHED_TOKENS_MAX = 1_000;

const SALT_BYTES = 16;

interface Sources {
  readonly image: () => MetadataImage;
  readonly config: BrokerConfig;
  readonly hashes: HashQueue;
  readonly clock: Clock;
  readonly random: Random;
}

interface TrackedCredential {
  readonly credential: RevocableCredential;
  revocationReason: string | null;
}

const isSame = (a: ScramCredential, b: ScramCredential) =>
  a.storedKey === b.storedKey || (a.storedKey.length === b.storedKey.length &&
    a.storedKey.every((byte, i) => byte === b.storedKey[i]));

export class MetadataScramUsers implements ScramUsers {
  /** The credentials that were looked up and are still in the metadata, by `scramKey`. */
  private readonly trackedCredentials = new Map<string, TrackedCredential>();
  private lastCheckedCredentials: MetadataImage["scramCredentials"] | null = null;
  private readonly tokens = new LRUCache<string, Promise<ScramCredential>>({
    max: CACHED_TOKENS_MAX,
  });

  constructor(private readonly sources: Sources) {}

  /** Call it for every image, so that a re-added user keeps no old sessions. */
  onImage({ scramCredentials }: MetadataImage): void {
    if (scramCredentials === this.lastCheckedCredentials) return;
    this.lastCheckedCredentials = scramCredentials;
    for (const [key, used] of this.trackedCredentials) {
      // Values are compared because loading a snapshot replaces every object.
      const current = scramCredentials.get(key);
      if (current !== undefined && isSame(current, used.credential)) continue;
      used.revocationReason = `the SCRAM credential was ${current ? "replaced" : "removed"}`;
      this.trackedCredentials.delete(key);
    }
  }

  credentialOf({ code }: ScramMechanism, user: string): RevocableCredential | null {
    const key = scramKey(code, user);
    const cached = this.trackedCredentials.get(key);
    if (cached !== undefined) return cached.credential;
    const stored = this.sources.image().scramCredentials.get(key);
    if (stored === undefined) return null;
    const used: TrackedCredential = {
      credential: { ...stored, revocation: () => used.revocationReason },
      revocationReason: null,
    };
    this.trackedCredentials.set(key, used);
    return used.credential;
  }

  async tokenOf(mechanism: ScramMechanism, id: string): Promise<TokenCredential | null> {
    const { image, config } = this.sources;
    const token = image().delegationTokens.get(id);
    const secret = tokenSecret(config);
    if (token === undefined || secret === null) return null;
    const owner = parsePrincipal(token.owner);
    const revocation = () => this.tokenRevocation(id);
    if (owner === null || revocation() !== null) return null;
    const credential = await this.tokenCredential(mechanism, id, secret);
    return { ...credential, owner, expiresMs: token.expirationTimestamp, revocation };
  }

  /** Reads the current expiry time, which renewing or expiring the token changes. */
  private tokenRevocation(id: string): string | null {
    const { image, clock } = this.sources;
    const token = image().delegationTokens.get(id);
    if (token === undefined) return "the delegation token was removed";
    return token.expirationTimestamp < clock.now() ? "the delegation token has expired" : null;
  }

  private async tokenCredential(
    mechanism: ScramMechanism,
    id: string,
    secret: string,
  ): Promise<ScramCredential> {
    const { tokens, sources: { hashes, random } } = this;
    const key = `${mechanism.name}/${id}`;
    let credential = tokens.get(key);
    if (credential === undefined) {
      const password = tokenHmac(secret, id).toBase64();
      const salt = random.bytes(SALT_BYTES);
      credential = hashes.run(() => createScramCredential(mechanism, password, salt));
      tokens.set(key, credential);
    }
    try {
      return await credential;
    } catch (error) {
      tokens.delete(key);
      // Clients retry after a disconnect, but treat an authentication error as fatal.
      throw error instanceof TooManyAuthenticationsError
        ? new IllegalSaslStateError(error.message)
        : error;
    }
  }
}

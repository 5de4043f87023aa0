/** A node's JWKS caches. They outlive the mechanisms, which are rebuilt on every configuration change. */
import { LRUCache } from "lru-cache";
import type { Clock } from "../../../lib/async/clock.ts";
import { type KeyUse, parseJwks, type VerificationKey } from "../../../lib/crypto/jwt.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type { Endpoint } from "./endpoint.ts";
import { JwksCache, type RefreshPolicy } from "./jwks_cache.ts";
import type { OAuthOptions } from "./options.ts";

/** An evicted cache keeps working for the mechanisms and sessions that hold it. */
const CACHES_MAX = 64;

/** The lower bound of every configured refresh interval and pause. */
const PAUSE_MS_MIN = 100;

/** A file is read for every authentication. */
const FILE_POLICY = { refreshMs: 0, minPauseMs: 0, backoffMs: 0, backoffMaxMs: 0 };

export interface JwksSettings {
  readonly endpoint: Endpoint;
  /** For a file, only the grace period between refresh and expiry applies. */
  readonly policy: RefreshPolicy;
  readonly keyUse: KeyUse;
  /** Returns the request headers, which may depend on a file. */
  readonly headers: () => Readonly<Record<string, string>>;
}

export class JwksRegistry {
  private readonly caches = new LRUCache<string, JwksCache>({ max: CACHES_MAX });

  constructor(private readonly clock: Clock, private readonly logger: LogOutput) {}

  /** `options` must be those from which `settings` were derived. */
  cacheFor(settings: JwksSettings, options: OAuthOptions): JwksCache {
    const { endpoint, policy, keyUse } = settings;
    const id = JSON.stringify([endpoint.url, policy, keyUse, [...options.values]]);
    const cache = this.caches.get(id) ?? this.create(settings);
    this.caches.set(id, cache);
    return cache;
  }

  private create({ endpoint, policy, keyUse, headers }: JwksSettings): JwksCache {
    let last: { text: string; keys: VerificationKey[] } | null = null;
    const load = async () => {
      const text = await endpoint.read({ headers: headers() });
      // Reusing the keys of an unchanged document saves importing them again.
      if (last?.text !== text) last = { text, keys: parseJwks(text, keyUse) };
      return last.keys;
    };
    const graceMs = policy.expiryMs - policy.refreshMs;
    const bounded = endpoint.isFile ? { ...FILE_POLICY, expiryMs: graceMs } : {
      ...policy,
      refreshMs: Math.max(policy.refreshMs, PAUSE_MS_MIN),
      minPauseMs: Math.max(policy.minPauseMs, PAUSE_MS_MIN),
    };
    return new JwksCache({ location: endpoint.location, load }, bounded, this.clock, this.logger);
  }
}

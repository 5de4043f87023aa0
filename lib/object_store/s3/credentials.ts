/** Provides the credentials for S3 requests, and renews temporary ones before they expire. */
import { awaitWithTimeout, type Clock } from "../../async/clock.ts";
import { StoreError } from "../object_store.ts";
import { type Environment, readAuthorities } from "./settings.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export interface CredentialSource {
  /** False for environment variables, which cannot change while the process runs. */
  readonly isRenewable: boolean;
  get(): Promise<Credentials>;
  /** Reports that the server rejected these credentials. */
  invalidate(rejected: Credentials): void;
}

export const RENEW_BEFORE_EXPIRY_MS = 5 * 60_000;
/** The minimum interval between two loads while credentials are cached. */
export const RELOAD_INTERVAL_MS = 10_000;
const LOAD_TIMEOUT_MS = 30_000;

/** An HTTP library would quote an invalid header value in its error, and so disclose it. */
function validated(credentials: Credentials): Credentials {
  const { accessKeyId, sessionToken = "" } = credentials;
  if (/^[!-~]+$/.test(accessKeyId + sessionToken)) return credentials;
  throw new StoreError(
    "misconfigured",
    "the AWS access key ID or session token contains whitespace or a non-ASCII character",
  );
}

function fromVariables(env: Environment): Credentials | null {
  const [accessKeyId, secretAccessKey, sessionToken] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
  ].map((name) => env(name)?.trim() || undefined);
  if (accessKeyId === undefined && secretAccessKey === undefined) return null;
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw new StoreError(
      "misconfigured",
      "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both or neither",
    );
  }
  return validated({ accessKeyId, secretAccessKey, sessionToken });
}

export class RenewedCredentials implements CredentialSource {
  readonly isRenewable = true;
  private cached: Credentials | null = null;
  private isRejected = false;
  private loading: Promise<Credentials> | null = null;
  private nextLoadMs = -Infinity;

  constructor(private readonly load: () => Promise<Credentials>, private readonly clock: Clock) {}

  async get(): Promise<Credentials> {
    const { cached, clock } = this;
    const remainingMs = (cached?.expiration?.getTime() ?? Infinity) - clock.now();
    if (cached === null || remainingMs <= 0) return await this.reload();
    const mayReload = clock.monotonic() >= this.nextLoadMs;
    if (this.isRejected && (mayReload || this.loading !== null)) return await this.reload();
    // A failed early renewal is repeated, and its error is thrown once the credentials expire.
    if (mayReload && remainingMs < RENEW_BEFORE_EXPIRY_MS) this.reload().catch(() => {});
    return cached;
  }

  invalidate(rejected: Credentials): void {
    if (rejected === this.cached) this.isRejected = true;
  }

  private reload(): Promise<Credentials> {
    return this.loading ??= this.loadOnce().finally(() => this.loading = null);
  }

  private async loadOnce(): Promise<Credentials> {
    this.nextLoadMs = this.clock.monotonic() + RELOAD_INTERVAL_MS;
    try {
      const loaded = await awaitWithTimeout(this.clock, LOAD_TIMEOUT_MS, this.load());
      if (loaded === null) throw new Error(`timed out after ${LOAD_TIMEOUT_MS} ms`);
      this.cached = validated(loaded);
      this.isRejected = false;
      return loaded;
    } catch (error) {
      if (error instanceof StoreError) throw error;
      throw new StoreError(
        // A source that has worked before is probably only unreachable.
        this.cached === null ? "misconfigured" : "unavailable",
        `failed to load AWS credentials (${(error as Error).message}); set AWS_ACCESS_KEY_ID and ` +
          "AWS_SECRET_ACCESS_KEY, or provide a profile or an IAM role",
      );
    }
  }
}

/** If the variables are set, no other source is queried. Throws "misconfigured" if they are invalid. */
export function credentialSource(env: Environment, region: string, clock: Clock): CredentialSource {
  const fixed = fromVariables(env);
  if (fixed !== null) {
    return { isRenewable: false, get: () => Promise.resolve(fixed), invalidate() {} };
  }
  return new RenewedCredentials(async () => {
    const { loadFromChain } = await import("./credential_chain.ts");
    return await loadFromChain(region, await readAuthorities(env));
  }, clock);
}

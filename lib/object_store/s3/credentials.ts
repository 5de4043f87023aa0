/** Provides the credentials for S3 requests, and renews temporary ones before they expire. */
import { awaitWithTimeout, type Clock } from "../../async/clock.ts";
import { type CredentialSource, RenewedCredentials } from "../http/renewed_credentials.ts";
import { StoreError } from "../object_store.ts";
import { type Environment, readAuthorities } from "./settings.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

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

/** Caches the credentials that `load` returns, and turns its failures into `StoreError`. */
export function renewedAwsCredentials(
  load: () => Promise<Credentials>,
  clock: Clock,
): CredentialSource<Credentials> {
  return new RenewedCredentials(async (isFirst) => {
    try {
      const loaded = await awaitWithTimeout(clock, LOAD_TIMEOUT_MS, load());
      if (loaded === null) throw new Error(`timed out after ${LOAD_TIMEOUT_MS} ms`);
      return validated(loaded);
    } catch (error) {
      if (error instanceof StoreError) throw error;
      throw new StoreError(
        // A source that has worked before is probably only unreachable.
        isFirst ? "misconfigured" : "unavailable",
        `failed to load AWS credentials (${(error as Error).message}); set AWS_ACCESS_KEY_ID and ` +
          "AWS_SECRET_ACCESS_KEY, or provide a profile or an IAM role",
      );
    }
  }, clock);
}

/** If the variables are set, no other source is queried. Throws "misconfigured" if they are invalid. */
export function credentialSource(
  env: Environment,
  region: string,
  clock: Clock,
): CredentialSource<Credentials> {
  const fixed = fromVariables(env);
  if (fixed !== null) {
    return { isRenewable: false, get: () => Promise.resolve(fixed), invalidate() {} };
  }
  return renewedAwsCredentials(async () => {
    const { loadFromChain } = await import("./credential_chain.ts");
    return await loadFromChain(region, await readAuthorities(env));
  }, clock);
}

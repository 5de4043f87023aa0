/** Sends signed requests to one S3 bucket, follows its redirects, and explains its errors. */
import { unavailable } from "../http/diagnosis.ts";
import type { StoreClient } from "../http/http_store.ts";
import { isRepeatable } from "../http/payload.ts";
import type { CredentialSource } from "../http/renewed_credentials.ts";
import {
  bodyText,
  environmentOf,
  type SignedHead,
  type StoreRequest,
  type StoreResponse,
  Transport,
  type TransportOptions,
} from "../http/transport.ts";
import { textOf } from "../http/xml.ts";
import type { StoreError } from "../object_store.ts";
import { type Authenticator, pathOf, unsignedRequest } from "./authenticator.ts";
import { type Credentials, credentialSource } from "./credentials.ts";
import { CREDENTIAL_CODES, diagnose } from "./errors.ts";
import { redirectedUrl } from "./redirect.ts";
import {
  type BucketLocation,
  type BucketSettings,
  bucketSettings,
  readAuthorities,
} from "./settings.ts";
import { Signer, type UnsignedRequest } from "./signer.ts";

const REDIRECTS_MAX = 3;

/** A temporary redirect applies to all requests for this long, so that uploads are not sent twice. */
const REDIRECT_LIFETIME_MS = 300_000;

export interface S3ClientOptions extends TransportOptions {
  /** Replaces the credentials of `env`. Redirects are then not followed. */
  readonly authenticator?: Authenticator;
}

interface S3Head extends SignedHead {
  readonly bucketUrl: string;
  readonly credentials: Credentials;
}

export type S3Response = StoreResponse<S3Head>;

/** The credentials of an authenticator may have been rotated, so a retry can succeed. */
const REJECTED_SIGNATURE = unavailable(
  "the server rejected the node's AWS credentials; if this persists, replace them",
);

export class S3Client implements StoreClient<S3Response> {
  readonly transport: Transport;
  private readonly settings: BucketSettings;
  private readonly authenticator?: Authenticator;
  private readonly credentials: CredentialSource<Credentials>;
  private readonly signer: Signer;
  /** When requests return to the configured URL, on the monotonic clock. */
  private redirectedUntilMs = 0;

  constructor(location: BucketLocation, options: S3ClientOptions) {
    const env = environmentOf(options);
    const { bucket, region, url } = this.settings = bucketSettings(location, env);
    const trust = { variable: "AWS_CA_BUNDLE", read: () => readAuthorities(env) };
    this.transport = new Transport({ name: `s3://${bucket}`, url, trust }, options);
    this.authenticator = options.authenticator;
    this.credentials = credentialSource(env, region, this.transport.clock);
    this.signer = new Signer(region);
  }

  async send(request: StoreRequest): Promise<S3Response> {
    const { transport, transport: { clock } } = this;
    if (clock.monotonic() >= this.redirectedUntilMs) transport.reroute(this.settings.url);
    for (let redirects = 0, wasRetried = false;; redirects++) {
      const response = await transport.send(request, (url) => this.sign(url, request)).catch(
        (error) => {
          this.redirectedUntilMs = 0;
          throw error;
        },
      );
      wasRetried ||= response.wasRetried;
      const { location } = response.headers;
      if (response.status !== 307 || location === undefined) return { ...response, wasRetried };
      transport.reroute(this.redirectTarget(response, location));
      this.redirectedUntilMs = clock.monotonic() + REDIRECT_LIFETIME_MS;
      if (!isRepeatable(request.body) || redirects === REDIRECTS_MAX) return response;
    }
  }

  /** Explains an error response, or one `Error` element of a successful response. */
  responseError(response: S3Response, xml: string = bodyText(response)): StoreError {
    const { status, headers, head: { credentials } } = response;
    const code = textOf(xml, "Code");
    const { authenticator } = this;
    const isRejected = CREDENTIAL_CODES.includes(code);
    if (isRejected && authenticator) authenticator.invalidate(credentials.accessKeyId);
    else if (isRejected) this.credentials.invalidate(credentials);
    const bucketRegion = headers["x-amz-bucket-region"];
    const diagnosis = isRejected && authenticator ? REJECTED_SIGNATURE : diagnose(
      { status, xml, bucketRegion },
      this.settings,
      this.credentials.isRenewable,
    );
    return this.transport.rejection(response, diagnosis, [code, textOf(xml, "Message")]);
  }

  /** Returns the bucket's new URL. Throws `StoreError` if the redirect must not be followed. */
  private redirectTarget({ request, head: { bucketUrl } }: S3Response, location: string): string {
    if (this.authenticator !== undefined) {
      const problem = "the server redirects, but the node's AWS credentials are sent only to " +
        "its endpoint; check the region and the endpoint";
      throw this.transport.error(request, "unavailable", problem);
    }
    const url = redirectedUrl(bucketUrl, pathOf(request), location);
    if (url !== null) return url;
    const problem = "the server redirects to another domain or object, or away from TLS; " +
      `check the endpoint (${URL.parse(location, bucketUrl)?.origin ?? "invalid location"})`;
    throw this.transport.error(request, "misconfigured", problem);
  }

  private async sign(bucketUrl: string, request: StoreRequest): Promise<S3Head> {
    const unsigned = unsignedRequest(bucketUrl, request);
    const { headers, credentials } = await this.signedHeaders(request, unsigned);
    const { accessKeyId, secretAccessKey, sessionToken } = credentials;
    const secrets = [sessionToken, secretAccessKey, accessKeyId];
    return { ...unsigned, headers, secrets, bucketUrl, credentials };
  }

  private async signedHeaders(
    { operation, key, query = {} }: StoreRequest,
    unsigned: UnsignedRequest,
  ): Promise<{ headers: Record<string, string>; credentials: Credentials }> {
    if (this.authenticator === undefined) {
      const credentials = await this.credentials.get();
      const headers = await this.signer.sign(unsigned, credentials, this.transport.clock.now());
      return { headers, credentials };
    }
    const request = { operation, key, query, headers: unsigned.headers };
    const { headers, accessKeyId } = await this.authenticator.sign(request);
    const sessionToken = headers["x-amz-security-token"];
    return { headers, credentials: { accessKeyId, sessionToken, secretAccessKey: "" } };
  }
}

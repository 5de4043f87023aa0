/**
 * The access tokens of Google Cloud, from a service account key (AIP-4112), workload identity
 * federation with a token file (AIP-4117), or the metadata server of GKE and Compute Engine.
 */
import type { Clock } from "../../async/clock.ts";
import { signJwt } from "../../crypto/jwt.ts";
import type { Environment } from "../../net/http_proxy.ts";
import {
  type AccessToken,
  callTokenService,
  checkedToken,
  formPost,
  readCredentialFile,
  requestToken,
  type TokenRequest,
} from "../http/access_token.ts";
import { type JsonObject, objectAt, parseObject, textAt } from "../http/json.ts";
import { RenewedCredentials } from "../http/renewed_credentials.ts";
import { StoreError } from "../object_store.ts";
import { GOOGLE_CREDENTIALS_VARIABLE as FILE_VARIABLE } from "../store_url.ts";

export const NO_CREDENTIALS = `there are no Google Cloud credentials; set ${FILE_VARIABLE}, or ` +
  "takhin.remote.credentials=metadata-service on GKE or Compute Engine";

const STORAGE_SCOPE = "https://www.googleapis.com/auth/devstorage.read_write";
/** A token needs this scope to impersonate a service account. */
const PLATFORM_SCOPE = "https://www.googleapis.com/auth/cloud-platform";

/** The domain of the public cloud. Sovereign clouds have other endpoints and tokens. */
const UNIVERSE_DOMAIN = "googleapis.com";

const METADATA_HOST = "metadata.google.internal";
const ASSERTION_SECONDS = 3600;

function invalidFile(problem: string): StoreError {
  return new StoreError("misconfigured", `the file in ${FILE_VARIABLE} ${problem}`);
}

function required(file: JsonObject, name: string): string {
  const value = textAt(file, name);
  if (value === "") throw invalidFile(`has no ${name}; create the file again`);
  return value;
}

async function fromServiceAccountKey(file: JsonObject, clock: Clock): Promise<AccessToken> {
  const url = required(file, "token_uri");
  const account = required(file, "client_email");
  const iat = Math.floor(clock.now() / 1000);
  const claims = {
    iss: account,
    scope: STORAGE_SCOPE,
    aud: url,
    iat,
    exp: iat + ASSERTION_SECONDS,
  };
  const keyId = textAt(file, "private_key_id") || undefined;
  const assertion = await signJwt(claims, required(file, "private_key"), keyId).catch(() => {
    throw invalidFile("has no valid RSA key in private_key; create the file again");
  });
  return await requestToken({
    url,
    ...formPost({ grant_type: "urn:ietf:params:oauth:grant-type:jwt-bearer", assertion }),
    secrets: [assertion],
    remedy: `check the key of ${account}, and this machine's clock`,
  }, clock);
}

/** Returns the token that the workload's own platform has issued. */
async function readSubjectToken(source: JsonObject): Promise<string> {
  const path = textAt(source, "file");
  // The other sources run a program, or contact a metadata service.
  if (path === "") throw invalidFile("must name a token file in credential_source.file");
  const text = await readCredentialFile(path, "credential_source.file");
  const format = objectAt(source, "format");
  const token = format.type === "json"
    ? textAt(parseObject(text), required(format, "subject_token_field_name"))
    : text;
  if (token !== "") return token;
  throw invalidFile("names a token file that has no token; check credential_source");
}

async function impersonate(url: string, { value }: AccessToken): Promise<AccessToken> {
  const request: TokenRequest = {
    url,
    method: "POST",
    headers: { authorization: `Bearer ${value}`, "content-type": "application/json" },
    body: JSON.stringify({ scope: [STORAGE_SCOPE] }),
    secrets: [value],
    remedy: "grant the workload roles/iam.workloadIdentityUser on the service account",
  };
  const result = await callTokenService(request);
  const expiryMs = Date.parse(textAt(result, "expireTime"));
  return checkedToken(request, textAt(result, "accessToken"), expiryMs);
}

async function fromExternalAccount(file: JsonObject, clock: Clock): Promise<AccessToken> {
  const subjectToken = await readSubjectToken(objectAt(file, "credential_source"));
  const impersonationUrl = textAt(file, "service_account_impersonation_url");
  const token = await requestToken({
    url: required(file, "token_url"),
    ...formPost({
      grant_type: "urn:ietf:params:oauth:grant-type:token-exchange",
      audience: required(file, "audience"),
      scope: impersonationUrl === "" ? STORAGE_SCOPE : PLATFORM_SCOPE,
      requested_token_type: "urn:ietf:params:oauth:token-type:access_token",
      subject_token: subjectToken,
      subject_token_type: required(file, "subject_token_type"),
    }),
    secrets: [subjectToken],
    remedy: "check the provider of the workload identity pool, and the audience of the token file",
  }, clock);
  return impersonationUrl === "" ? token : await impersonate(impersonationUrl, token);
}

async function fromFile(path: string, clock: Clock): Promise<AccessToken> {
  const file = parseObject(await readCredentialFile(path, FILE_VARIABLE));
  if (Object.keys(file).length === 0) throw invalidFile("is empty, or is not valid JSON");
  if ((textAt(file, "universe_domain") || UNIVERSE_DOMAIN) !== UNIVERSE_DOMAIN) {
    throw invalidFile(`has another universe_domain than ${UNIVERSE_DOMAIN}, which is unsupported`);
  }
  if (file.type === "service_account") return await fromServiceAccountKey(file, clock);
  if (file.type === "external_account") return await fromExternalAccount(file, clock);
  throw invalidFile('must have the type "service_account" or "external_account"');
}

function fromMetadataServer(env: Environment, clock: Clock): Promise<AccessToken> {
  // Google's client for Node.js also accepts a URL.
  const host = env("GCE_METADATA_HOST")?.replace(/^http:\/\/|\/$/g, "") || METADATA_HOST;
  return requestToken({
    url: `http://${host}/computeMetadata/v1/instance/service-accounts/default/token`,
    headers: { "metadata-flavor": "Google" },
    isMetadataService: true,
    secrets: [],
    remedy: "check that the pod has a workload identity, or the VM a service account",
  }, clock);
}

/** Returns null if no credentials are configured. It reads no file and sends no request. */
export function tokenSource(
  usesMetadataService: boolean,
  env: Environment,
  clock: Clock,
): RenewedCredentials<AccessToken> | null {
  if (usesMetadataService) {
    return new RenewedCredentials(() => fromMetadataServer(env, clock), clock);
  }
  const path = env(FILE_VARIABLE);
  return path ? new RenewedCredentials(() => fromFile(path, clock), clock) : null;
}

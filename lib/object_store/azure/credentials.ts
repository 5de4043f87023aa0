/** The credentials for Azure Blob Storage. The variables are those of Azure's CLI and SDKs. */
import type { Clock } from "../../async/clock.ts";
import type { Environment } from "../../net/http_proxy.ts";
import {
  type AccessToken,
  callTokenService,
  checkedToken,
  formPost,
  readCredentialFile,
  requestToken,
  requireTls,
} from "../http/access_token.ts";
import { textAt } from "../http/json.ts";
import { RenewedCredentials } from "../http/renewed_credentials.ts";
import { uriEncode } from "../http/url_encoding.ts";
import { StoreError } from "../object_store.ts";
import { AZURE_ACCOUNT_VARIABLE, azureAccountOf } from "../store_url.ts";

export type AzureCredentials =
  | { readonly kind: "key"; readonly account: string; readonly key: Uint8Array }
  | { readonly kind: "sas"; readonly parameters: Readonly<Record<string, string>> }
  | { readonly kind: "token"; readonly tokens: RenewedCredentials<AccessToken> };

/** It is the same in all of Azure's clouds. */
const STORAGE_RESOURCE = "https://storage.azure.com/";

const DEFAULT_AUTHORITY = "https://login.microsoftonline.com";
const METADATA_ORIGIN = "http://169.254.169.254";

/** Any other parameter, such as `marker`, `snapshot` or `versionid`, could hide objects. */
const SAS_PARAMETER = /^(?:s[a-z]{1,6}|rsc[a-z])$/;

const invalid = (problem: string) => new StoreError("misconfigured", problem);

function accountOf(endpoint: string, env: Environment): string {
  const account = azureAccountOf(endpoint) ?? env(AZURE_ACCOUNT_VARIABLE)?.trim() ?? "";
  if (/^[a-z\d]+$/.test(account)) return account;
  throw invalid(`the endpoint does not name the storage account; set ${AZURE_ACCOUNT_VARIABLE}`);
}

function parseKey(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    throw invalid("AZURE_STORAGE_KEY is not base64; set it to the key alone");
  }
}

/** Accepts the query alone, or the whole SAS URL. */
function parseSas(text: string): Record<string, string> {
  // A plus sign is part of a signature that was not percent-encoded.
  const query = text.slice(text.indexOf("?") + 1).replaceAll("+", "%2B");
  const parameters = Object.fromEntries(new URLSearchParams(query));
  if (!parameters.sig || !parameters.sv) {
    throw invalid(
      "AZURE_STORAGE_SAS_TOKEN lacks sv or sig; set it to the whole query of the SAS URL, and " +
        "quote it in a shell",
    );
  }
  if (Object.keys(parameters).every((name) => SAS_PARAMETER.test(name))) return parameters;
  throw invalid(
    "AZURE_STORAGE_SAS_TOKEN contains more than the token; remove any quotation marks, and " +
      "parameters such as comp or prefix",
  );
}

/** Returns a function that exchanges the token of the pod's Kubernetes service account. */
function workloadIdentity(
  path: string,
  env: Environment,
  clock: Clock,
): () => Promise<AccessToken> {
  const tenant = env("AZURE_TENANT_ID");
  const client = env("AZURE_CLIENT_ID");
  if (!tenant || !client) {
    throw invalid("AZURE_FEDERATED_TOKEN_FILE also needs AZURE_TENANT_ID and AZURE_CLIENT_ID");
  }
  const authority = (env("AZURE_AUTHORITY_HOST") || DEFAULT_AUTHORITY).replace(/\/+$/, "");
  requireTls(authority, "AZURE_AUTHORITY_HOST");
  return async () => {
    const assertion = await readCredentialFile(path, "AZURE_FEDERATED_TOKEN_FILE");
    return await requestToken({
      url: `${authority}/${uriEncode(tenant)}/oauth2/v2.0/token`,
      ...formPost({
        grant_type: "client_credentials",
        client_id: client,
        scope: `${STORAGE_RESOURCE}.default`,
        client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
        client_assertion: assertion,
      }),
      secrets: [assertion],
      remedy: `check that the identity ${client} has a federated credential for this workload`,
    }, clock);
  };
}

/** Returns a function that requests the token of the VM's managed identity. */
function managedIdentity(env: Environment): () => Promise<AccessToken> {
  const origin = (env("AZURE_POD_IDENTITY_AUTHORITY_HOST") || METADATA_ORIGIN).replace(/\/+$/, "");
  const query = new URLSearchParams({ "api-version": "2018-02-01", resource: STORAGE_RESOURCE });
  const client = env("AZURE_CLIENT_ID");
  if (client) query.set("client_id", client);
  const request = {
    url: `${origin}/metadata/identity/oauth2/token?${query}`,
    headers: { metadata: "true" },
    isMetadataService: true,
    // The service returns these while it is being updated, or the identity is being set up.
    retriableStatuses: [404, 410],
    secrets: [],
    remedy: "check that the VM has a managed identity, and set AZURE_CLIENT_ID if it has several",
  };
  return async () => {
    const result = await callTokenService(request);
    // The service caches tokens, and `expires_in` counts from the time when one was issued.
    const expiryMs = Number(result.expires_on ?? NaN) * 1000;
    return checkedToken(request, textAt(result, "access_token"), expiryMs);
  };
}

/** Reads no file and sends no request. Throws "misconfigured" if there are no valid credentials. */
export function azureCredentials(
  endpoint: string,
  usesMetadataService: boolean,
  env: Environment,
  clock: Clock,
): AzureCredentials {
  const withTokens = (load: () => Promise<AccessToken>): AzureCredentials => {
    requireTls(endpoint, "the endpoint");
    return { kind: "token", tokens: new RenewedCredentials(load, clock) };
  };
  if (usesMetadataService) return withTokens(managedIdentity(env));
  const key = env("AZURE_STORAGE_KEY")?.trim();
  if (key) return { kind: "key", account: accountOf(endpoint, env), key: parseKey(key) };
  const sas = env("AZURE_STORAGE_SAS_TOKEN")?.trim();
  if (sas) {
    requireTls(endpoint, "the endpoint");
    return { kind: "sas", parameters: parseSas(sas) };
  }
  const tokenPath = env("AZURE_FEDERATED_TOKEN_FILE");
  if (tokenPath) return withTokens(workloadIdentity(tokenPath, env, clock));
  throw invalid(
    "there are no Azure credentials; set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN, give the " +
      "pod a workload identity, or set takhin.remote.credentials=metadata-service on a VM",
  );
}

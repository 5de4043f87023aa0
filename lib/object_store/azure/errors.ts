/** Translates the error responses of Azure Blob Storage into a failure and a message that names the fix. */
import {
  CORRUPTED_IN_TRANSIT,
  diagnoseStatus,
  type Diagnosis,
  misconfigured,
  SKEWED_CLOCK,
  unavailable,
} from "../http/diagnosis.ts";
import { bodyText, type StoreRequest, type StoreResponse } from "../http/transport.ts";
import { textOf } from "../http/xml.ts";
import type { AzureCredentials } from "./credentials.ts";

export interface ErrorContext {
  readonly container: string;
  readonly credentials: AzureCredentials;
  readonly nowMs: number;
}

/** The body of a successful response is an object's content, and must not be quoted. */
export function errorField(response: StoreResponse, name: string): string {
  return response.status < 300 ? "" : textOf(bodyText(response), name);
}

export function errorCode(response: StoreResponse): string {
  return response.headers["x-ms-error-code"] ?? errorField(response, "Code");
}

/** Azure rejects a signature whose date differs from its own time by more than this. */
const CLOCK_SKEW_MS_MAX = 15 * 60_000;

const SAS_PERMISSIONS: Readonly<Record<StoreRequest["operation"], string>> = {
  GET: "read (r)",
  PUT: "write (w)",
  LIST: "list (l)",
  DELETE: "delete (d)",
};

const PERMISSION_CODES = [
  "AuthorizationPermissionMismatch",
  "AuthorizationResourceTypeMismatch",
  "AuthorizationServiceMismatch",
  "UnauthorizedBlobOverwrite",
];

/** Azure also returns 403 for problems that no credentials solve, such as a revoked encryption key. */
const CREDENTIAL_CODES = [
  "AuthenticationFailed",
  "AuthorizationFailure",
  "InvalidAuthenticationInfo",
  "NoAuthenticationInformation",
];

const CHECKSUM_CODES = ["Crc64Mismatch", "Md5Mismatch"];

const NEEDS_HTTPS = "the request must use TLS; set an https:// endpoint";
const IMMUTABLE = "the blob cannot be replaced or deleted; remove the container's immutability " +
  "policy and its legal holds";
const ARCHIVED = "the blob is archived; rehydrate it, and remove the lifecycle rule";
const UNSUPPORTED_TIER = "the account does not support the storage class; use Hot, Cool or Cold, " +
  "or no class in a premium account";

const MISCONFIGURATIONS: ReadonlyMap<string, string> = new Map([
  ["AccountIsDisabled", "the storage account is disabled; check its subscription"],
  ["AccountRequiresHttps", NEEDS_HTTPS],
  ["AuthorizationProtocolMismatch", NEEDS_HTTPS],
  ["AuthorizationSourceIPMismatch", "the SAS token does not allow this machine's IP address"],
  ["BlobAccessTierNotSupportedForAccountType", UNSUPPORTED_TIER],
  ["BlobArchived", ARCHIVED],
  ["BlobBeingRehydrated", ARCHIVED],
  ["BlobImmutableDueToLegalHold", IMMUTABLE],
  ["BlobImmutableDueToPolicy", IMMUTABLE],
  ["ContainerDisabled", "the container is disabled; contact the account's administrator"],
  [
    "InsufficientAccountPermissions",
    "the account is disabled or read-only; only a read-only cluster can use a secondary endpoint",
  ],
  ["InvalidBlobTier", UNSUPPORTED_TIER],
  ["KeyBasedAuthenticationNotPermitted", "the account does not allow its keys; use an identity"],
  ["LeaseIdMissing", "another program has leased the blob; break the lease"],
  ["SnapshotsPresent", "the blob has snapshots; delete them, and use soft delete instead"],
]);

function missingPermission({ request }: StoreResponse, context: ErrorContext): string {
  const { container, credentials } = context;
  if (credentials.kind === "sas") {
    return `the SAS token lacks the ${SAS_PERMISSIONS[request.operation]} permission; create one ` +
      `for the container ${container} with the permissions rwdl (rl for a read-only cluster)`;
  }
  return "access is denied; assign the role Storage Blob Data Contributor (or Reader, for a " +
    `read-only cluster) on the container ${container}`;
}

/** Explains a 401 or 403 whose code does not tell which of several mistakes was made. */
function rejectedCredentials(response: StoreResponse, context: ErrorContext): Diagnosis {
  const { credentials, nowMs } = context;
  const serverMs = Date.parse(response.headers.date ?? "") || nowMs;
  const orFirewall = errorCode(response) === "AuthorizationFailure"
    ? ", and that the account's network rules allow this machine"
    : "";
  if (credentials.kind === "key") {
    if (Math.abs(serverMs - nowMs) > CLOCK_SKEW_MS_MAX) return misconfigured(SKEWED_CLOCK);
    return misconfigured(
      `access is denied; check that AZURE_STORAGE_KEY is a key of ${credentials.account}${orFirewall}`,
    );
  }
  if (credentials.kind === "sas") {
    const { st: start, se: expiry } = credentials.parameters;
    if (Date.parse(expiry) <= serverMs) {
      return misconfigured("the SAS token has expired; restart with a new AZURE_STORAGE_SAS_TOKEN");
    }
    if (Date.parse(start) > serverMs) {
      return misconfigured("the SAS token is not valid yet; create one without a start time");
    }
    return misconfigured(
      "access is denied; check that AZURE_STORAGE_SAS_TOKEN is valid for the container " +
        context.container + orFirewall,
    );
  }
  if (orFirewall !== "") {
    return misconfigured("access is denied; check the account's network rules");
  }
  return unavailable(
    "the access token was rejected, and will be renewed; if this persists, check that the " +
      "identity is in the account's tenant",
  );
}

export function diagnose(response: StoreResponse, context: ErrorContext): Diagnosis {
  const { status } = response;
  const code = errorCode(response);
  const problem = MISCONFIGURATIONS.get(code);
  if (problem !== undefined) return misconfigured(problem);
  if (code === "ContainerNotFound" || code === "ContainerBeingDeleted") {
    return misconfigured(
      `the container ${context.container} does not exist; create it, or correct the URL`,
    );
  }
  if (PERMISSION_CODES.includes(code)) return misconfigured(missingPermission(response, context));
  if (CREDENTIAL_CODES.includes(code)) return rejectedCredentials(response, context);
  if (errorField(response, "HeaderName") === "x-ms-access-tier") {
    return misconfigured(UNSUPPORTED_TIER);
  }
  if (CHECKSUM_CODES.includes(code)) return CORRUPTED_IN_TRANSIT;
  return diagnoseStatus(status, "Azure Blob Storage", code !== "");
}

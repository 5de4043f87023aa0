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
];

const CHECKSUM_CODES = ["Crc64Mismatch", "Md5Mismatch"];

const NEEDS_HTTPS = "the request must use TLS; set an https:// endpoint";
const IMMUTABLE = "the blob cannot be replaced or deleted; remove the container's immutability " +
  "policy and its legal holds";
const ARCHIVED = "the blob is archived; rehydrate it, and remove the lifecycle rule";

const MISCONFIGURATIONS: ReadonlyMap<string, string> = new Map([
  ["AccountIsDisabled", "the storage account is disabled; check its subscription"],
  ["AccountRequiresHttps", NEEDS_HTTPS],
  ["AuthorizationProtocolMismatch", NEEDS_HTTPS],
  ["AuthorizationSourceIPMismatch", "the SAS token does not allow this machine's IP address"],
  ["BlobArchived", ARCHIVED],
  ["BlobBeingRehydrated", ARCHIVED],
  ["BlobImmutableDueToLegalHold", IMMUTABLE],
  ["BlobImmutableDueToPolicy", IMMUTABLE],
  ["KeyBasedAuthenticationNotPermitted", "the account does not allow its keys; use an identity"],
  ["LeaseIdMissing", "another program has leased the blob; break the lease"],
  ["SnapshotsPresent", "the blob has snapshots; delete them, and use soft delete instead"],
]);

function missingPermission({ request }: StoreResponse, context: ErrorContext): string {
  const { container, credentials } = context;
  return credentials.kind === "sas"
    ? `the SAS token lacks the ${SAS_PERMISSIONS[request.operation]} permission; create one ` +
      `for the container ${container} with the permissions rwdl`
    : `access is denied; assign the role Storage Blob Data Contributor on the container ${container}`;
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
    return misconfigured(
      Date.parse(credentials.parameters.se) <= serverMs
        ? "the SAS token has expired; restart with a new AZURE_STORAGE_SAS_TOKEN"
        : "access is denied; check that AZURE_STORAGE_SAS_TOKEN is valid for the container " +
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
  if (code !== "" && (status === 401 || status === 403)) {
    return rejectedCredentials(response, context);
  }
  if (errorField(response, "HeaderName") === "x-ms-access-tier") {
    return misconfigured("the account does not support the storage class; use Hot, Cool or Cold");
  }
  if (CHECKSUM_CODES.includes(code)) return CORRUPTED_IN_TRANSIT;
  return diagnoseStatus(status, "Azure Blob Storage", code !== "");
}

/** Translates the error responses of Google Cloud Storage into a failure and a message that names the fix. */
import {
  CORRUPTED_IN_TRANSIT,
  diagnoseStatus,
  type Diagnosis,
  misconfigured,
  OVERLOADED,
  unavailable,
} from "../http/diagnosis.ts";
import { asObject, listAt, objectAt, parseObject, textAt } from "../http/json.ts";
import { bodyText, type StoreRequest, type StoreResponse } from "../http/transport.ts";
import { NO_CREDENTIALS } from "./credentials.ts";

export interface GcsError {
  /** Empty unless the body is JSON, which it is not for a download. */
  readonly reason: string;
  readonly message: string;
}

export function errorOf(response: StoreResponse): GcsError {
  // The body of a successful response is an object's content, and must not be quoted.
  const text = response.status < 300 ? "" : bodyText(response);
  const error = objectAt(parseObject(text), "error");
  const reason = textAt(asObject(listAt(error, "errors")[0]), "reason");
  return { reason, message: textAt(error, "message") || text.trim() };
}

const PERMISSIONS: Readonly<Record<StoreRequest["operation"], string>> = {
  // Without the permission to list, a missing object is also reported as 403.
  GET: "storage.objects.get and storage.objects.list",
  // Replacing an object counts as deleting it.
  PUT: "storage.objects.create and storage.objects.delete",
  LIST: "storage.objects.list",
  DELETE: "storage.objects.delete",
};

/**
 * Each pattern matches a reason or a message. The service often sends the reason `forbidden` instead
 * of the documented one, and a download has no reason at all.
 */
const MISCONFIGURATIONS: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [
    /^retentionPolicyNotMet|^objectUnderActiveHold|bucket's retention policy|under active \S+ hold/,
    "the object cannot be replaced or deleted; remove the bucket's retention policy and its holds",
  ],
  [
    /^accountDisabled|billing account .* is disabled/,
    "the bucket's project is disabled; check its billing account",
  ],
  [
    /^vpcServiceControls|vpcServiceControlsUniqueIdentifier/,
    "VPC Service Controls deny the request; check the service perimeter",
  ],
  [/^orgPolicyConstraintFailed/, "an organization policy denies the request"],
  [
    /^insufficientPermissions|scope\(s\) are not authorized/,
    "the access token has too narrow a scope; give the VM the access scope cloud-platform",
  ],
];

/** The service reports some rate limits as 403. */
const RATE_LIMIT_REASONS = ["rateLimitExceeded", "userRateLimitExceeded"];

export function isThrottled(response: StoreResponse): boolean {
  return response.status === 429 || RATE_LIMIT_REASONS.includes(errorOf(response).reason);
}

export function diagnose(response: StoreResponse, bucket: string): Diagnosis {
  if (isThrottled(response)) return OVERLOADED;
  const { status, headers, request: { operation }, head } = response;
  const { reason, message } = errorOf(response);
  const known = MISCONFIGURATIONS.find(([pattern]) => pattern.test(`${reason} ${message}`));
  if (known !== undefined) return misconfigured(known[1]);
  if ((status === 401 || status === 403) && !("authorization" in head.headers)) {
    return misconfigured(NO_CREDENTIALS);
  }
  if (status === 401) {
    return unavailable("the access token was rejected, and will be renewed");
  }
  if (status === 403) {
    return misconfigured(
      `access is denied; this request needs ${PERMISSIONS[operation]}, so grant ` +
        `roles/storage.objectUser on the bucket ${bucket}`,
    );
  }
  if (status === 404) {
    return misconfigured(
      `the bucket ${bucket} does not exist; create it, or correct the URL and the endpoint`,
    );
  }
  if (status === 400 && /crc32c/i.test(message)) return CORRUPTED_IN_TRANSIT;
  // The service has lost the state of an upload, which must start again.
  if (status === 410) return OVERLOADED;
  const isFromApi = reason !== "" || (status >= 400 && "x-guploader-uploadid" in headers);
  return diagnoseStatus(status, "the JSON API of Google Cloud Storage", isFromApi);
}

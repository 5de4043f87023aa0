/** Translates the error responses of S3 into a failure and a message that names the fix. */
import {
  CORRUPTED_IN_TRANSIT,
  diagnoseStatus,
  type Diagnosis,
  misconfigured,
  OVERLOADED,
  SKEWED_CLOCK,
  unavailable,
} from "../http/diagnosis.ts";
import { textOf } from "../http/xml.ts";
import type { BucketSettings } from "./settings.ts";

export interface ErrorResponse {
  readonly status: number;
  /** The `Error` element, or any other body. */
  readonly xml: string;
  /** The header `x-amz-bucket-region`. */
  readonly bucketRegion?: string;
}

const EXPIRED_CODES = ["ExpiredToken", "TokenRefreshRequired"];

/** The codes that newer credentials may resolve. */
export const CREDENTIAL_CODES: readonly string[] = [
  ...EXPIRED_CODES,
  "InvalidAccessKeyId",
  "InvalidToken",
  "InvalidTokenId",
  "SignatureDoesNotMatch",
];

const REGION_CODES = [
  "PermanentRedirect",
  "AuthorizationHeaderMalformed",
  "IllegalLocationConstraintException",
  "InvalidRegion",
];

const INVALID_TOKEN = "the session token is invalid; check AWS_SESSION_TOKEN";

const MISCONFIGURATIONS: ReadonlyMap<string, string> = new Map([
  ["InvalidAccessKeyId", "the access key ID is unknown; check AWS_ACCESS_KEY_ID and the endpoint"],
  ["SignatureDoesNotMatch", "the secret access key is incorrect; check AWS_SECRET_ACCESS_KEY"],
  ["InvalidToken", INVALID_TOKEN],
  ["InvalidTokenId", INVALID_TOKEN],
  ["RequestTimeTooSkewed", SKEWED_CLOCK],
  ["InvalidStorageClass", "the server does not support the storage class; choose another one"],
  ["InvalidObjectState", "the object is archived; restore it, and remove the lifecycle rule"],
]);

const RETRIABLE_CODES = ["RequestTimeout", "IncompleteBody", "InternalError", "SlowDown"];
const CHECKSUM_CODES = ["BadDigest", "XAmzContentChecksumMismatch"];

/** Returns the problem if the response identifies a misconfiguration. */
function misconfiguration(response: ErrorResponse, settings: BucketSettings): string | undefined {
  const { status, xml } = response;
  const { bucket, region } = settings;
  const code = textOf(xml, "Code");
  if (code === "NoSuchBucket") {
    return `the bucket ${bucket} does not exist; create it, or correct the URL`;
  }
  if (status === 301 || REGION_CODES.includes(code)) {
    const actual = response.bucketRegion || textOf(xml, "Region");
    if (actual && actual !== region) {
      return `the bucket is in region ${actual}, not ${region}; set the region to ${actual}`;
    }
    return `the server rejects region ${region}; check the region and the endpoint`;
  }
  if (MISCONFIGURATIONS.has(code)) return MISCONFIGURATIONS.get(code);
  if (status === 403 || code === "AccessDenied") {
    return "access is denied; allow s3:GetObject, s3:PutObject, s3:DeleteObject and " +
      `s3:ListBucket on the bucket ${bucket}`;
  }
  if (status === 501) {
    return "the server does not implement this request; it must support conditional writes";
  }
  return undefined;
}

export function diagnose(
  response: ErrorResponse,
  settings: BucketSettings,
  areCredentialsRenewable: boolean,
): Diagnosis {
  const { status, xml } = response;
  const code = textOf(xml, "Code");
  if (EXPIRED_CODES.includes(code)) {
    const expired = "the session token has expired";
    return areCredentialsRenewable
      ? unavailable(`${expired}, and will be renewed`)
      : misconfigured(`${expired}; restart with a new AWS_SESSION_TOKEN`);
  }
  const problem = misconfiguration(response, settings);
  if (problem !== undefined) return misconfigured(problem);
  if (status === 307) return unavailable("the request was redirected");
  if (CHECKSUM_CODES.includes(code)) return CORRUPTED_IN_TRANSIT;
  if (RETRIABLE_CODES.includes(code)) return OVERLOADED;
  return diagnoseStatus(status, "an S3 API", code !== "");
}

/**
 * Controller operation for AlterUserScramCredentials (51, KIP-554). Deleting a user's last
 * credential removes the user, which revokes their API keys and delegation tokens (ADR 18).
 */
import { apiKeyNameOf, storedKeyPrincipal } from "../../config/api_keys.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { principalText, userNamed } from "../../security/principal.ts";
import {
  deriveScramCredential,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from "../../security/sasl/scram_keys.ts";
import { scramKey } from "../image/access.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import {
  type ApiError,
  apiError,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
} from "./operation.ts";

type Upsertion = AlterUserScramCredentialsRequest["upsertions"][number];
type Result = NonNullable<AlterUserScramCredentialsResponse["results"]>[number];

const mechanismOf = (code: number) => SCRAM_MECHANISMS.find((each) => each.code === code);

/** Returns an error if the username or mechanism is invalid, otherwise null. */
function validateUser(name: string, mechanism: number): ApiError | null {
  if (name === "") return apiError("UNACCEPTABLE_CREDENTIAL", "Username must not be empty");
  if (mechanismOf(mechanism) === undefined) {
    return apiError("UNSUPPORTED_SASL_MECHANISM", "Unknown SCRAM mechanism");
  }
  return null;
}

function validateUpsertion(
  { name, mechanism, iterations, saltedPassword }: Upsertion,
): ApiError | null {
  const problem = validateUser(name, mechanism);
  if (problem !== null) return problem;
  if (iterations < SCRAM_ITERATIONS_MIN) {
    return apiError("UNACCEPTABLE_CREDENTIAL", "Too few iterations");
  }
  if (iterations > SCRAM_ITERATIONS_MAX) {
    return apiError("UNACCEPTABLE_CREDENTIAL", "Too many iterations");
  }
  if (saltedPassword.length === 0) {
    return apiError("UNACCEPTABLE_CREDENTIAL", "Salted password must not be empty");
  }
  return null;
}

function credentialRecord(upsertion: Upsertion): MetadataRecord {
  const { name, mechanism, iterations, salt, saltedPassword } = upsertion;
  const keys = deriveScramCredential(mechanismOf(mechanism)!, saltedPassword, salt, iterations);
  return metadataRecord("UserScramCredentialRecord", 0, { name, mechanism, ...keys });
}

/** API keys are stored as cluster-wide broker configs. */
const API_KEYS = { resourceType: ConfigResourceType.BROKER, resourceName: "" } as const;

/** A request alters each user only once, so no other record of it can leave them a credential. */
function removedPrincipal({ type, data }: MetadataRecord, image: MetadataImage): string | null {
  if (type !== "RemoveUserScramCredentialRecord") return null;
  const hasOther = SCRAM_MECHANISMS.some(({ code }) =>
    code !== data.mechanism && image.scramCredentials.has(scramKey(code, data.name))
  );
  return hasOther ? null : principalText(userNamed(data.name));
}

/**
 * Returns the records that must be in one batch with these changes of SCRAM credentials. They
 * remove the API keys that act as a removed user, and the tokens that such a user owns or requested.
 */
function* revocationRecords(
  changes: readonly MetadataRecord[],
  image: MetadataImage,
): Steps<MetadataRecord[]> {
  const removed = new Set<string | undefined>();
  for (const change of changes) {
    yield;
    const principal = removedPrincipal(change, image);
    if (principal !== null) removed.add(principal);
  }
  if (removed.size === 0) return [];
  const records: MetadataRecord[] = [];
  for (const [name, value] of configsOf(image, API_KEYS.resourceType, API_KEYS.resourceName)) {
    yield;
    if (apiKeyNameOf(name) === null || !removed.has(storedKeyPrincipal(value))) continue;
    records.push(metadataRecord("ConfigRecord", 0, { ...API_KEYS, name, value: null }));
  }
  for (const { tokenId, owner, requester } of image.delegationTokens.values()) {
    yield;
    // The requester received the token's HMAC, and could still authenticate as its owner.
    if (!removed.has(owner) && !removed.has(requester)) continue;
    records.push(metadataRecord("RemoveDelegationTokenRecord", 0, { tokenId }));
  }
  return records;
}

/**
 * Handles AlterUserScramCredentials. Each user succeeds or fails independently and may appear only
 * once.
 */
export function* alterScramCredentials(
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
  { image }: ControllerContext,
): Steps<ControllerResult<AlterUserScramCredentialsResponse>> {
  const changes = new Map<string, { error: ApiError | null; record: () => MetadataRecord }>();
  const add = (name: string, error: ApiError | null, record: () => MetadataRecord) => {
    const existing = changes.get(name);
    const duplicateMessage = "A user credential cannot be altered twice in the same request";
    if (existing === undefined) changes.set(name, { error, record });
    else existing.error ??= apiError("DUPLICATE_RESOURCE", duplicateMessage);
  };
  for (const { name, mechanism } of deletions) {
    yield;
    const exists = image.scramCredentials.has(scramKey(mechanism, name));
    const notFoundMessage = "Attempt to delete a user credential that does not exist";
    const problem = validateUser(name, mechanism) ??
      (exists ? null : apiError("RESOURCE_NOT_FOUND", notFoundMessage));
    add(
      name,
      problem,
      () => metadataRecord("RemoveUserScramCredentialRecord", 0, { name, mechanism }),
    );
  }
  for (const upsertion of upsertions) {
    yield;
    add(upsertion.name, validateUpsertion(upsertion), () => credentialRecord(upsertion));
  }
  const valid = [...changes.values()].filter(({ error }) => error === null);
  checkRecordLimit(valid);
  const results = yield* mapInSteps(
    changes,
    ([user, { error }]): Result => ({ user, ...error ?? NO_ERROR }),
  );
  const records = yield* mapInSteps(valid, ({ record }) => record());
  // The limit does not apply to these, because a removal must always be possible.
  const revocations = yield* revocationRecords(records, image);
  return { records: records.concat(revocations), response: { results } };
}

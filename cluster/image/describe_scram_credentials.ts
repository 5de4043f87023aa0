/** Serves DescribeUserScramCredentials (50, KIP-554) from a metadata image. */
import { forEachInSteps, mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import type { MetadataImage } from "./metadata_image.ts";

type UserResult = NonNullable<DescribeUserScramCredentialsResponse["results"]>[number];

/**
 * Returns the mechanisms and iteration counts of the requested users, or of all users if none are
 * given.
 */
export function* describeScramCredentials(
  { users }: DescribeUserScramCredentialsRequest,
  { scramCredentials }: MetadataImage,
): Steps<DescribeUserScramCredentialsResponse> {
  const byUser = new Map<string, { mechanism: number; iterations: number }[]>();
  for (const { name, mechanism, iterations } of scramCredentials.values()) {
    byUser.set(name, [...byUser.get(name) ?? [], { mechanism, iterations }]);
  }
  if (users === null || users.length === 0) {
    return { results: Array.from(byUser, ([user, infos]) => ({ user, credentialInfos: infos })) };
  }
  const requested = new Map<string, number>();
  yield* forEachInSteps(users, ({ name }) => requested.set(name, (requested.get(name) ?? 0) + 1));
  const results = yield* mapInSteps(requested, ([user, count]): UserResult => {
    if (count > 1) {
      const errorMessage =
        `Cannot describe SCRAM credentials for the same user twice in a single request: ${user}`;
      return { user, errorCode: ErrorCode.DUPLICATE_RESOURCE, errorMessage };
    }
    const credentialInfos = byUser.get(user);
    if (credentialInfos !== undefined) return { user, credentialInfos };
    const errorMessage = `Attempt to describe a user credential that does not exist: ${user}`;
    return { user, errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage };
  });
  return { results };
}

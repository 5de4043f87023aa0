/** What an image says of SCRAM credentials: DescribeUserScramCredentials (50, KIP-554). */
import { forEachInSteps, mapInSteps, type Steps } from "../../lib/async/pacer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import type { MetadataImage } from "./metadata_image.ts";

type UserResult = NonNullable<DescribeUserScramCredentialsResponse["results"]>[number];

/** The mechanisms and iterations of the users that are named, or of all where none is. */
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
  const asked = new Map<string, number>();
  yield* forEachInSteps(users, ({ name }) => asked.set(name, (asked.get(name) ?? 0) + 1));
  const results = yield* mapInSteps(asked, ([user, times]): UserResult => {
    if (times > 1) {
      const errorMessage = `The request names user ${user} twice`;
      return { user, errorCode: ErrorCode.DUPLICATE_RESOURCE, errorMessage };
    }
    const credentialInfos = byUser.get(user);
    if (credentialInfos !== undefined) return { user, credentialInfos };
    const errorMessage = `User ${user} has no SCRAM credential`;
    return { user, errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage };
  });
  return { results };
}

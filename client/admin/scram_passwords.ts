/**
 * Lists, sets and removes SCRAM credentials (RFC 5802). Only the salted password is sent to the cluster. A
 * request may alter each user only once, so each mechanism needs a separate request.
 */
import { systemRandom } from "../../lib/random.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { DescribeUserScramCredentials } from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { AlterUserScramCredentials } from "../../protocol/messages/51_alter_user_scram_credentials.ts";
import {
  saltPassword,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from "../../security/sasl/scram_keys.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

const SALT_BYTES = 16;

export interface UserChange {
  /** The mechanism of the caller's own connection. It is changed last, since that may close the connection. */
  readonly callerMechanism?: string;
}

export interface PasswordChange extends UserChange {
  /** If set, no credential is added for another mechanism. Existing ones are replaced regardless. */
  readonly mechanism?: string;
  readonly iterations?: number;
}

const orderedMechanisms = ({ callerMechanism }: UserChange): ScramMechanism[] =>
  SCRAM_MECHANISMS.toSorted((a, b) =>
    Number(a.name === callerMechanism) - Number(b.name === callerMechanism)
  );

/** Returns whether the credential existed. The controller knows that even if the broker's metadata lags. */
async function deleteCredential(
  cluster: ClusterClient,
  name: string,
  { code: mechanism }: ScramMechanism,
): Promise<boolean> {
  const { results: [{ errorCode, errorMessage }] } = await cluster.request(
    AlterUserScramCredentials,
    {
      deletions: [{ name, mechanism }],
    },
  );
  if (errorCode === ErrorCode.RESOURCE_NOT_FOUND) return false;
  requireNoError(errorCode, errorMessage);
  return true;
}

export interface ScramUser {
  readonly name: string;
  readonly credentials: { readonly mechanism: string; readonly iterations: number }[];
}

/** Returns the named users, or all. An unknown user has no credentials. Throws `KafkaError`. */
export async function describeUsers(
  cluster: ClusterClient,
  names?: readonly string[],
): Promise<ScramUser[]> {
  const { errorCode, errorMessage, results } = await cluster.request(DescribeUserScramCredentials, {
    // Null also selects all users, but Kafka then never responds if it denies the request.
    users: names?.map((name) => ({ name })) ?? [],
  });
  requireNoError(errorCode, errorMessage);
  return results.map(({ user, credentialInfos }) => ({
    name: user,
    credentials: credentialInfos.map(({ mechanism, iterations }) => ({
      mechanism: SCRAM_MECHANISMS.find(({ code }) => code === mechanism)?.name ?? "UNKNOWN",
      iterations,
    })),
  }));
}

/** Replaces all of the user's credentials, so that no old password stays valid. Throws `KafkaError`. */
export async function setPassword(
  cluster: ClusterClient,
  name: string,
  password: string,
  change: PasswordChange = {},
): Promise<void> {
  // The broker receives only a hash, so it cannot check this.
  if (password.trim() === "") {
    throw new KafkaError("UNACCEPTABLE_CREDENTIAL", "The password must not be blank");
  }
  const { mechanism: only, iterations = SCRAM_ITERATIONS_MIN } = change;
  // Clients treat a failed authentication as fatal, so a known credential is replaced without a gap.
  const users = only === undefined ? [] : await describeUsers(cluster, [name]);
  const existing = users.flatMap(({ credentials }) => credentials.map((each) => each.mechanism));
  const shouldUpsert = ({ name }: ScramMechanism): boolean =>
    only === undefined || only === name || existing.includes(name);
  // Deletions come last, because deleting the only credential would remove the user and their keys.
  const mechanisms = orderedMechanisms(change)
    .sort((a, b) => Number(shouldUpsert(b)) - Number(shouldUpsert(a)));
  for (const mechanism of mechanisms) {
    if (!shouldUpsert(mechanism) && !await deleteCredential(cluster, name, mechanism)) continue;
    const salt = systemRandom.bytes(SALT_BYTES);
    const saltedPassword = await saltPassword(mechanism, password, salt, iterations);
    const { results: [{ errorCode, errorMessage }] } = await cluster.request(
      AlterUserScramCredentials,
      { upsertions: [{ name, mechanism: mechanism.code, iterations, salt, saltedPassword }] },
    );
    requireNoError(errorCode, errorMessage);
  }
}

export const userNotFound = (name: string): KafkaError =>
  new KafkaError("RESOURCE_NOT_FOUND", `User ${name} has no SCRAM credentials`);

/**
 * Removes all of the user's credentials, upon which Takhin's controller revokes their API keys and
 * delegation tokens. Throws `KafkaError`: RESOURCE_NOT_FOUND if there were none.
 */
export async function removeUser(
  cluster: ClusterClient,
  name: string,
  change: UserChange = {},
): Promise<void> {
  let existed = false;
  for (const mechanism of orderedMechanisms(change)) {
    if (await deleteCredential(cluster, name, mechanism)) existed = true;
  }
  if (!existed) throw userNotFound(name);
}

/**
 * Fetch and ListOffsets responses have no error message. A missing encryption key arrives as
 * TOPIC_AUTHORIZATION_FAILED and a wrong one as CORRUPT_MESSAGE (ADR 10), so the cause is inferred here.
 */
import { ENCRYPTION } from "../../cluster/controller/topic_encryption.ts";
import { ConfigResourceType, configsOf } from "../../cluster/image/metadata_image.ts";
import { javaAddress } from "../../lib/net/ip_address.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { AclOperation, ResourceType } from "../../security/acl.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { Caller } from "../../services/host/caller.ts";
import { ReadDeniedError } from "../../services/host/read_denied.ts";

function isAuthorized(
  { authorizer }: Services,
  { principal, host }: Caller,
  operation: "READ" | "DESCRIBE",
  topic: string,
): boolean {
  return authorizer === null || authorizer.permissionsOf(principal, javaAddress(host))
    .permits(AclOperation[operation], ResourceType.TOPIC, topic);
}

/** Null if the error code has another cause. */
function toDecryptionFailure(
  services: Services,
  caller: Caller,
  operation: "READ" | "DESCRIBE",
  topic: string,
  errorCode: number,
): ReadDeniedError | null {
  if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    if (!isAuthorized(services, caller, operation, topic)) return null;
    return new ReadDeniedError(
      `Cannot decrypt topic ${topic}: an encryption key is missing on the partition leader, whose ` +
        "log and /health name the key. Add the key to takhin.encryption.keys.file.",
    );
  }
  if (errorCode !== ErrorCode.CORRUPT_MESSAGE) return null;
  // A topic keeps its encrypted records after the setting is turned off or removed.
  const mayBeEncrypted =
    configsOf(services.image, ConfigResourceType.TOPIC, topic).has(ENCRYPTION) ||
    services.logs.logEnvironment.cipher?.hasMismatch === true;
  if (!mayBeEncrypted) return null;
  return new ReadDeniedError(
    `Cannot decrypt topic ${topic}: the partition leader has the wrong encryption key (the right ` +
      "ID with a different value), or the stored batch is corrupt. The leader's log has the " +
      "details. Check takhin.encryption.keys.file.",
  );
}

function explainFetch(
  services: Services,
  caller: Caller,
  response: Decoded<typeof Fetch.response>,
): Decoded<typeof Fetch.response> {
  let failure: ReadDeniedError | null = null;
  const responses = response.responses.map((topic) => {
    const name = topic.topic || services.image.topicsById.get(topic.topicId)?.name;
    if (name === undefined) return topic;
    const partitions = topic.partitions.filter(({ errorCode }) => {
      const partitionFailure = toDecryptionFailure(services, caller, "READ", name, errorCode);
      failure ??= partitionFailure;
      return partitionFailure === null;
    });
    return { ...topic, partitions };
  });
  if (failure === null) return response;
  // Readable partitions are served first. The failure recurs, and is thrown once they are drained.
  if (!responses.some(({ partitions }) => partitions.some(({ records }) => records?.length))) {
    throw failure;
  }
  return { ...response, responses };
}

/** Throws `ReadDeniedError` if the response reports records that cannot be decrypted. */
export function explainDecryptionFailures<R>(
  services: Services,
  caller: Caller,
  apiKey: number,
  response: R,
): R {
  if (apiKey === Fetch.key) {
    return explainFetch(services, caller, response as Decoded<typeof Fetch.response>) as R;
  }
  if (apiKey !== ListOffsets.key) return response;
  for (const { name, partitions } of (response as Decoded<typeof ListOffsets.response>).topics) {
    for (const { errorCode } of partitions) {
      const failure = toDecryptionFailure(services, caller, "DESCRIBE", name, errorCode);
      if (failure !== null) throw failure;
    }
  }
  return response;
}

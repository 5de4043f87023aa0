/** Authorizes a change of a group's dead-letter configs, and records the principal that made it (ADR 45). */
import type { ResourceChange } from "../../cluster/controller/configs.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import {
  DEAD_LETTER_COPY,
  DEAD_LETTER_OWNER,
  DEAD_LETTER_TOPIC,
} from "../../config/dead_letter_configs.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { deadLetterTopicOf } from "../share/dead_letters/destination.ts";
import { ownerText } from "../share/dead_letters/owner.ts";
import { Access } from "./access.ts";
import { deadLettersModule } from "../share/leader/lazy_share_leader.ts";

export const DEAD_LETTER_KEYS: readonly string[] = [
  DEAD_LETTER_TOPIC,
  DEAD_LETTER_COPY,
  DEAD_LETTER_OWNER,
];

function changesDeadLetters({ resource, operations }: ResourceChange): boolean {
  return resource.type === ConfigResourceType.GROUP &&
    DEAD_LETTER_KEYS.some((key) => operations.has(key));
}

/** Returns "" if the change removes the topic, and undefined if it does not mention it. */
function requestedTopic({ operations }: ResourceChange): string | undefined {
  const operation = operations.get(DEAD_LETTER_TOPIC);
  return operation && ("set" in operation ? operation.set.trim() : "");
}

/** Throws `KafkaError`. Returns the check of the group's topics, which needs its coordinator, or null. */
export function authorizeDeadLetterChange(
  change: ResourceChange,
  replacesAll: boolean,
  context: RequestContext,
): (() => Promise<void>) | null {
  if (!changesDeadLetters(change)) return null;
  const { services: { image }, client } = context;
  const groupId = change.resource.name;
  const access = Access.of(replacesAll ? "AlterConfigs" : "IncrementalAlterConfigs", context);
  const topic = requestedTopic(change) ?? (replacesAll ? "" : deadLetterTopicOf(groupId, image));
  if (access === null || topic === "") return null;
  access.require("WRITE", "TOPIC", topic);
  if (client.role === "controller") return null;
  return async () => {
    await deadLettersModule.load();
    for (const source of await context.services.deadLetters.sourcesOf(groupId)) {
      if (access.permits("READ", "TOPIC", source)) continue;
      // The client may not be allowed to know the topic's name.
      throw new KafkaError(
        "TOPIC_AUTHORIZATION_FAILED",
        `A dead-letter topic needs READ permission on every topic of group ${groupId}.`,
      );
    }
  };
}

/** Runs on the active controller, so an older one never receives the key. A client's value for it is replaced. */
export function withDeadLetterOwner(
  change: ResourceChange,
  { client, services }: RequestContext,
): ResourceChange {
  if (!changesDeadLetters(change)) return change;
  const hasOwner = services.authorizer !== null && !client.isNode && requestedTopic(change) !== "";
  const operations = new Map(change.operations).set(
    DEAD_LETTER_OWNER,
    hasOwner ? { set: ownerText(client.principal, client.host, services) } : { delete: true },
  );
  return { ...change, operations };
}

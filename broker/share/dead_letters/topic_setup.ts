/** Creates a dead-letter topic, or adds the configs that it inherits from a source, if the owner may. */
import {
  DEAD_LETTER_AUTO_CREATE,
  DEAD_LETTER_CONSENT,
} from "../../../config/dead_letter_configs.ts";
import { ConfigResourceType } from "../../../cluster/image/metadata_image.ts";
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import { ENCRYPTION } from "../../../protocol/derived_topic.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { inheritedConfigs } from "../../configs/inherited.ts";
import { OperationType } from "../../configs/operations.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";
import { DeadLetterTopicError, requireAllowedName } from "./destination.ts";
import type { Owner, OwnerServices } from "./owner.ts";

/** How long a write waits for the controller, and then for the change to appear in this broker's metadata. */
const WAIT_MS_MAX = 5000;
const POLL_MS = 10;

export interface SetupServices extends OwnerServices {
  readonly clock: Clock;
  readonly controllerChannel: ControllerChannel;
}

export interface TopicSetup {
  readonly name: string;
  readonly source: string;
  readonly owner: Owner | null;
}

async function awaitMetadata(clock: Clock, isApplied: () => boolean): Promise<void> {
  const deadlineMs = clock.monotonic() + WAIT_MS_MAX;
  while (!isApplied() && clock.monotonic() < deadlineMs) await sleep(clock, POLL_MS);
}

export async function createIfMissing(
  { name, source, owner }: TopicSetup,
  services: SetupServices,
): Promise<void> {
  const { config, controllerChannel, clock } = services;
  if (services.image.topicsByName.has(name) || !config.boolean(DEAD_LETTER_AUTO_CREATE)) return;
  requireAllowedName(name, config);
  owner?.require("CREATE", name);
  const configs = Object.entries({
    [DEAD_LETTER_CONSENT]: "true",
    "cleanup.policy": "delete",
    "message.timestamp.type": "CreateTime",
    ...inheritedConfigs("dead-letters", [source], services),
  }).map(([name, value]) => ({ name, value }));
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, configs }];
  const response = await controllerChannel.request(
    CreateTopics,
    { topics, timeoutMs: WAIT_MS_MAX },
    WAIT_MS_MAX,
  );
  const [{ errorCode, errorMessage }] = response.topics;
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) {
    const reason = errorMessage ?? errorName(errorCode);
    throw new DeadLetterTopicError(`failed to create the dead-letter topic ${name}: ${reason}`);
  }
  await awaitMetadata(clock, () => services.image.topicsByName.has(name));
}

/**
 * Returns the controller's error if it rejects a change that the write can do without, and otherwise null. Throws
 * `DeadLetterTopicError` if the copies of an encrypted source would be lost.
 */
export async function updateExisting(
  { name, source, owner }: TopicSetup,
  services: SetupServices,
): Promise<string | null> {
  // Configs without an owner give the broker no principal on whose behalf it could alter the topic.
  if (owner === null && services.authorizer !== null) return null;
  const missing = () => inheritedConfigs("dead-letters", [source], services, name);
  const configs = Object.entries(missing()).map(([name, value]) => ({
    name,
    value,
    configOperation: OperationType.SET,
  }));
  let rejection: string | null = null;
  if (configs.length > 0 && (owner?.permits("ALTER_CONFIGS", name) ?? true)) {
    const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: name, configs }];
    const { responses: [{ errorCode, errorMessage }] } = await services.controllerChannel.request(
      IncrementalAlterConfigs,
      { resources },
      WAIT_MS_MAX,
    );
    if (errorCode !== ErrorCode.NONE) rejection = errorMessage ?? errorName(errorCode);
    else await awaitMetadata(services.clock, () => Object.keys(missing()).length === 0);
  }
  if (!(ENCRYPTION in missing())) return rejection;
  throw new DeadLetterTopicError(
    `${source} is encrypted, but the dead-letter topic ${name} is not; set ${ENCRYPTION}=true on it`,
  );
}

/** Auto topic creation, triggered by Metadata requests and coordinator lookups. */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { CLEANUP_POLICY, findInternalTopic } from "../../../config/internal_topics.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import {
  CreateTopics,
  type CreateTopicsRequest,
} from "../../../protocol/messages/19_create_topics.ts";
import type { Decoded } from "../../../protocol/schema/schema.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";

type CreatableTopic = CreateTopicsRequest["topics"][number];

/** Selects the controller's default partition count or replication factor. */
const CONTROLLER_DEFAULT = -1;

/** As in Kafka, an internal topic uses this broker's configs, not the controller's. */
function autoTopic(name: string, config: BrokerConfig): CreatableTopic {
  const internal = findInternalTopic(name, config);
  const defaults = internal?.defaults(config);
  const configs = internal && { [CLEANUP_POLICY]: internal.cleanupPolicy, ...defaults?.configs };
  return {
    name,
    numPartitions: defaults?.partitions ?? CONTROLLER_DEFAULT,
    replicationFactor: defaults?.replicationFactor ?? CONTROLLER_DEFAULT,
    assignments: [],
    configs: Object.entries(configs ?? {}).map(([name, value]) => ({ name, value })),
  };
}

/** Sends a CreateTopics request to the active controller. */
export type SendCreateTopics = (
  request: CreateTopicsRequest,
) => Promise<Decoded<typeof CreateTopics.response>>;

export interface AutoTopicCreatorOptions {
  readonly controllerChannel: ControllerChannel;
  readonly config: BrokerConfig;
  readonly logger: LogOutput;
}

/**
 * Creates topics in the background (`AutoTopicCreationManager`). Clients retry until the topic
 * exists.
 */
export class AutoTopicCreator {
  /** Topics with a CreateTopics request in flight. Clients keep retrying in the meantime. */
  private readonly inFlight = new Set<string>();
  /** The last logged failure, so that it is not repeated for every request. */
  private lastFailure = "";

  constructor(private readonly options: AutoTopicCreatorOptions) {}

  /** Sends the request as this node, unless `send` is given. The caller never waits for the result. */
  create(names: readonly string[], send?: SendCreateTopics): void {
    const { controllerChannel, config } = this.options;
    const missing = names.filter((name) => !this.inFlight.has(name));
    if (missing.length === 0) return;
    const timeoutMs = config.number("request.timeout.ms");
    const topics = missing.map((name) => autoTopic(name, config));
    const request = { topics, timeoutMs, validateOnly: false };
    const pending = send?.(request) ?? controllerChannel.request(CreateTopics, request, timeoutMs);
    for (const name of missing) this.inFlight.add(name);
    pending.then((response) => {
      for (const { name, errorCode, errorMessage } of response.topics) {
        const failed = errorCode !== 0 && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS;
        if (failed) this.logFailure(name!, errorMessage ?? "");
      }
    }, (error) => this.logFailure(missing.join(), String(error))).finally(() => {
      for (const name of missing) this.inFlight.delete(name);
    });
  }

  private logFailure(topic: string, error: string): void {
    const failure = `${topic}: ${error}`;
    if (failure === this.lastFailure) return;
    this.lastFailure = failure;
    this.options.logger.warn("failed to auto-create topic", { topic, error });
  }
}

/** Topics that come into being when somebody asks for them: by Metadata (3), by a coordinator. */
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

/** Takes partition count and replication factor from the controller's own settings. */
const CONTROLLER_DEFAULT = -1;

/** An internal topic takes its settings from this broker, as in Kafka, and not from the controller. */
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

export interface AutoTopicsOptions {
  readonly controllerChannel: ControllerChannel;
  readonly config: BrokerConfig;
  readonly logger: LogOutput;
}

/** Has topics made in the background (`AutoTopicCreationManager`); whoever asked asks again. */
export class AutoTopics {
  /** Those that the controller is being asked for: clients come back for them all the time. */
  private readonly underWay = new Set<string>();
  /** What was told last, so that it is not told with every request. */
  private lastTold = "";

  constructor(private readonly options: AutoTopicsOptions) {}

  /** Sends the request as this node, unless `send` is given. The caller never waits for the result. */
  create(names: readonly string[], send?: SendCreateTopics): void {
    const { controllerChannel, config } = this.options;
    const missing = names.filter((name) => !this.underWay.has(name));
    if (missing.length === 0) return;
    const timeoutMs = config.number("request.timeout.ms");
    const topics = missing.map((name) => autoTopic(name, config));
    const request = { topics, timeoutMs, validateOnly: false };
    const asked = send?.(request) ?? controllerChannel.ask(CreateTopics, request, timeoutMs);
    for (const name of missing) this.underWay.add(name);
    asked.then((answer) => {
      for (const { name, errorCode, errorMessage } of answer.topics) {
        const failed = errorCode !== 0 && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS;
        if (failed) this.tell(name!, errorMessage ?? "");
      }
    }, (error) => this.tell(missing.join(), String(error))).finally(() => {
      for (const name of missing) this.underWay.delete(name);
    });
  }

  private tell(topic: string, error: string): void {
    const told = `${topic}: ${error}`;
    if (told === this.lastTold) return;
    this.lastTold = told;
    this.options.logger.warn("topic was not made", { topic, error });
  }
}

/** Auto topic creation, triggered by Metadata requests, coordinator lookups and streams groups. */
import { RECORDS_PER_REQUEST_MAX } from "../../../cluster/controller/operation.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { CLEANUP_POLICY, findInternalTopic } from "../../../config/internal_topics.ts";
import { awaitWithTimeout, type Clock, sleep } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import {
  CreateTopics,
  type CreateTopicsRequest,
} from "../../../protocol/messages/19_create_topics.ts";
import type { Decoded } from "../../../protocol/schema/schema.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";

type CreatableTopic = CreateTopicsRequest["topics"][number];

/** Selects the controller's default partition count or replication factor. */
export const CONTROLLER_DEFAULT = -1;

/** The number of topics whose last failure is retained. The oldest is evicted first. */
const FAILURES_MAX = 1_000;
const FAILURE_CHARS_MAX = 1_000;
/** The number of failed topics that are logged per request. */
const LOGGED_FAILURES_MAX = 10;

/**
 * How long after the start of a creation requests may wait for it. Later requests do not wait, so an
 * unavailable controller cannot keep blocking their connections.
 */
const CREATION_WAIT_MS_MAX = 2_000;
const VISIBILITY_POLL_MS = 5;

/** A CreateTopics request in flight. */
interface Creation {
  readonly waitUntilMs: number;
  /** Resolves to the topics that the controller did not create. */
  readonly failed: Promise<ReadonlySet<string>>;
}

/** As in Kafka, an internal topic uses this broker's configs, not the controller's. */
export function autoTopic(name: string, config: BrokerConfig): CreatableTopic {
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

/** Returns the first topics that the controller accepts in one request, but at least one. */
function firstRequest(topics: CreatableTopic[]): CreatableTopic[] {
  let records = 0;
  const end = topics.findIndex(({ numPartitions, configs }) => {
    // The topic has a record too, and the controller may add a config for tiered storage.
    records += numPartitions + configs.length + 2;
    return records > RECORDS_PER_REQUEST_MAX;
  });
  return end === -1 ? topics : topics.slice(0, Math.max(end, 1));
}

/** Sends a CreateTopics request to the active controller. */
export type SendCreateTopics = (
  request: CreateTopicsRequest,
) => Promise<Decoded<typeof CreateTopics.response>>;

export interface AutoTopicCreatorOptions {
  readonly clock: Clock;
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
  private readonly inFlight = new Map<string, Creation>();
  /** The last logged failure, so that it is not repeated for every request. */
  private lastFailure = "";
  private readonly failures = new Map<string, { error: string; retryAtMs: number }>();

  constructor(private readonly options: AutoTopicCreatorOptions) {}

  /** Sends the request as this node, unless `send` is given. Does not wait for the result. */
  create(names: readonly string[], send?: SendCreateTopics): void {
    const { controllerChannel, config } = this.options;
    this.start(
      names.filter((name) => !this.inFlight.has(name)).map((name) => autoTopic(name, config)),
      send ?? ((request) => controllerChannel.request(CreateTopics, request, request.timeoutMs)),
    );
  }

  /**
   * Like `create`, for topics that the caller defines. A topic that fails is not retried for
   * `backoffMs`. Returns the topics that are in that backoff, with their errors. Topics that do not
   * fit in one request are created by later calls.
   */
  createWithBackoff(
    topics: readonly CreatableTopic[],
    send: SendCreateTopics,
    backoffMs: number,
  ): [name: string, error: string][] {
    const { failures, options: { clock } } = this;
    const errors: [string, string][] = [];
    const nowMs = clock.monotonic();
    const due = topics.filter(({ name }) => {
      const failure = failures.get(name);
      if (failure === undefined || failure.retryAtMs <= nowMs) return !this.inFlight.has(name);
      errors.push([name, failure.error]);
      return false;
    });
    this.start(firstRequest(due), send, (name, error) => {
      failures.delete(name);
      const retryAtMs = clock.monotonic() + backoffMs;
      failures.set(name, { error: error.slice(0, FAILURE_CHARS_MAX), retryAtMs });
      if (failures.size > FAILURES_MAX) failures.delete(failures.keys().next().value!);
    });
    return errors;
  }

  /** Waits briefly until each of the topics that is being created is visible or has failed. */
  async waitForCreation(
    names: readonly string[],
    isVisible: (name: string) => boolean,
  ): Promise<void> {
    const { clock } = this.options;
    for (const [creation, topics] of Map.groupBy(names, (name) => this.inFlight.get(name))) {
      if (creation === undefined) continue;
      const remainingMs = () => creation.waitUntilMs - clock.monotonic();
      if (remainingMs() <= 0) continue;
      const failed = await awaitWithTimeout(clock, remainingMs(), creation.failed);
      if (!failed) continue;
      // The controller can respond before this broker has replayed the topic's records.
      while (remainingMs() > 0 && !topics.every((name) => failed.has(name) || isVisible(name))) {
        await sleep(clock, VISIBILITY_POLL_MS);
      }
    }
  }

  private start(
    topics: CreatableTopic[],
    send: SendCreateTopics,
    onFailure?: (name: string, error: string) => void,
  ): void {
    if (topics.length === 0) return;
    const timeoutMs = this.options.config.number("request.timeout.ms");
    const pending = send({ topics, timeoutMs, validateOnly: false });
    const names = topics.map(({ name }) => name);
    const outcome = pending.then((response) => {
      const failed = response.topics.filter(({ errorCode }) =>
        errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS
      );
      failed.forEach(({ name, errorCode, errorMessage }, i) => {
        const error = errorMessage || errorName(errorCode);
        if (i < LOGGED_FAILURES_MAX) this.logFailure(name, error);
        onFailure?.(name, error);
      });
      return new Set(failed.map(({ name }) => name));
    }, (error) => {
      this.logFailure(names.slice(0, LOGGED_FAILURES_MAX).join(), String(error));
      for (const name of names) onFailure?.(name, String(error));
      return new Set(names);
    }).finally(() => {
      for (const name of names) this.inFlight.delete(name);
    });
    const waitUntilMs = this.options.clock.monotonic() + CREATION_WAIT_MS_MAX;
    const creation = { waitUntilMs, failed: outcome };
    for (const name of names) this.inFlight.set(name, creation);
  }

  private logFailure(topic: string, error: string): void {
    const failure = `${topic}: ${error}`;
    if (failure === this.lastFailure) return;
    this.lastFailure = failure;
    this.options.logger.warn("failed to auto-create topic", { topic, error });
  }
}

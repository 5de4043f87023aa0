/** Sends admin requests and retries them as an operator's script would. */
import { ConfigResourceType } from "../../../cluster/image/metadata_image.ts";
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { NODE_IDS } from "../core/machine.ts";
import { InvariantViolationError } from "../core/simulation.ts";
import type { SimulatedClient } from "./simulated_client.ts";

export const ADMIN_TIMEOUT_MS = 500;

/** The probability that a retry goes to the same node, in percent. */
const SAME_NODE_PERCENT = 60;

const SET = 0;
const DELETE = 1;

export interface Outcome<Response> {
  readonly code: number;
  readonly response: Response;
  /** Whether an earlier attempt failed. That attempt may still take effect after later requests. */
  readonly wasRetried: boolean;
}

interface RequestOptions {
  /** Error codes that count as success. */
  readonly accepted?: readonly number[];
  /** Error codes that are retried, in addition to the retriable ones. */
  readonly retried?: readonly number[];
  /** The nodes that may receive the request (default: all). */
  readonly nodes?: readonly number[];
}

export interface NewTopic {
  readonly name: string;
  readonly numPartitions: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
}

export class AdminClient {
  constructor(
    readonly client: SimulatedClient,
    private readonly nodes: readonly number[] = NODE_IDS,
  ) {}

  /** Repeats a request until it succeeds. Throws `InvariantViolationError` for an unexpected error code. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
    { accepted = [], retried = [], nodes = this.nodes }: RequestOptions = {},
  ): Promise<Outcome<Decoded<Message<S>>>> {
    const { client, client: { sim } } = this;
    let node = sim.pick(nodes);
    for (let wasRetried = false;; wasRetried = true) {
      const [response] = await client.send(node, api, version, [body]);
      if (response !== null) {
        const code = codeOf(response);
        const summary = `${api.name} ${JSON.stringify(body)} at node ${node}: ${errorName(code)}`;
        if (code === ErrorCode.NONE || accepted.includes(code)) {
          sim.log(summary);
          sim.count(`${api.name} acknowledged`);
          return { code, response, wasRetried };
        }
        if (!isRetriable(code) && !retried.includes(code)) {
          throw new InvariantViolationError(summary);
        }
      }
      if (!sim.chance(SAME_NODE_PERCENT)) node = sim.pick(nodes);
      await client.backOff();
    }
  }

  /** Returns the topic id, or null if the topic already exists. */
  async createTopic(topic: NewTopic): Promise<string | null> {
    const configs = Object.entries(topic.configs).map(([name, value]) => ({ name, value }));
    const { code, response } = await this.request(
      CreateTopics,
      7,
      { topics: [{ ...topic, configs }], timeoutMs: ADMIN_TIMEOUT_MS },
      ({ topics }) => topics[0].errorCode,
      {
        accepted: [ErrorCode.TOPIC_ALREADY_EXISTS],
        retried: [ErrorCode.INVALID_REPLICATION_FACTOR],
      },
    );
    return code === ErrorCode.NONE ? response.topics[0].topicId : null;
  }

  /** Sets a config, or deletes it if `value` is null. */
  alterConfig(
    resourceType: number,
    resourceName: string,
    name: string,
    value: string | null,
  ): Promise<Outcome<unknown>> {
    const configs = [{ name, value, configOperation: value === null ? DELETE : SET }];
    const isOneBroker = resourceType === ConfigResourceType.BROKER && resourceName !== "";
    return this.request(
      IncrementalAlterConfigs,
      1,
      { resources: [{ resourceType, resourceName, configs }] },
      ({ responses }) => responses[0].errorCode,
      { nodes: isOneBroker ? [Number(resourceName)] : this.nodes },
    );
  }
}

/** The public admin client. `api.d.ts` documents it. */
import { listGroups } from "../../../client/admin/all_groups.ts";
import { topicMetadata } from "../../../client/admin/topics.ts";
import type * as api from "../api.d.ts";
import { ClientContext, signalOf } from "../context.ts";
import { topicOf } from "../topics.ts";
import {
  configEntries,
  positionsOf,
  REPLICATION_FACTOR_MAX,
  requireGroup,
  requireInteger,
  resourceOf,
  timestampOf,
} from "./arguments.ts";
import { alterConfigs, describeConfigs } from "./configs.ts";
import { alterGroupOffsets, deleteGroup, describeGroup, groupOffsets } from "./groups.ts";
import { Runner } from "./runner.ts";
import type { Session } from "./session.ts";
import { createTopic, deleteTopic, describeTopic, growTopic, offsetsAt } from "./topics.ts";

type Arguments<Method extends keyof api.Admin> = Parameters<api.Admin[Method]>;
type TopicLike = Arguments<"createTopic">[0];
type Resource = Arguments<"alterConfigs">[0];

export class Admin implements api.Admin {
  readonly #context: ClientContext;
  readonly #runner: Runner;

  constructor(options: api.ClientOptions = {}) {
    this.#context = new ClientContext("Admin", options);
    this.#runner = new Runner(this.#context);
  }

  #run<T, Rest extends unknown[]>(
    operation: string,
    options: api.CallOptions | undefined,
    attempt: (session: Session, ...rest: Rest) => Promise<T>,
    ...rest: Rest
  ): Promise<T> {
    const signal = signalOf(operation, options);
    return this.#runner.run(operation, signal, (session) => attempt(session, ...rest));
  }

  async listTopics(options?: api.CallOptions): Promise<string[]> {
    return await this.#run("listTopics", options, async ({ cluster }) => {
      const topics = await topicMetadata(cluster, null);
      return topics.filter(({ isInternal }) => !isInternal).map(({ name }) => name!).sort();
    });
  }

  async createTopic(topic: TopicLike, options: Arguments<"createTopic">[1] = {}): Promise<boolean> {
    const signal = signalOf("createTopic", options, ["partitions", "replicationFactor", "configs"]);
    const { partitions, replicationFactor, configs = {} } = options;
    if (partitions !== undefined) requireInteger("partitions", partitions, 1);
    if (replicationFactor !== undefined) {
      requireInteger("replicationFactor", replicationFactor, 1, REPLICATION_FACTOR_MAX);
    }
    const { name } = topicOf(topic);
    const definition = { name, partitions, replicationFactor, configs: configEntries(configs) };
    return await this.#run("createTopic", { signal }, createTopic, definition);
  }

  async describeTopic(topic: TopicLike, options?: api.CallOptions): Promise<api.TopicDescription> {
    return await this.#run("describeTopic", options, describeTopic, topicOf(topic).name);
  }

  async createPartitions(
    topic: TopicLike,
    total: number,
    options?: api.CallOptions,
  ): Promise<void> {
    requireInteger("total", total, 1);
    await this.#run("createPartitions", options, growTopic, topicOf(topic).name, total);
  }

  async deleteTopic(topic: TopicLike, options?: api.CallOptions): Promise<boolean> {
    return await this.#run("deleteTopic", options, deleteTopic, topicOf(topic).name);
  }

  async describeConfigs(
    resource: Resource,
    options?: api.CallOptions,
  ): Promise<Record<string, string | null>> {
    return await this.#run("describeConfigs", options, describeConfigs, resourceOf(resource));
  }

  async alterConfigs(
    resource: Resource,
    configs: Arguments<"alterConfigs">[1],
    options?: api.CallOptions,
  ): Promise<void> {
    const edits = configEntries(configs);
    await this.#run("alterConfigs", options, alterConfigs, resourceOf(resource), edits);
  }

  async listGroups(options?: api.CallOptions): Promise<string[]> {
    return await this.#run("listGroups", options, async ({ cluster }) => {
      const groups = await listGroups(cluster, { states: [], types: [] });
      return groups.map(({ groupId }) => groupId);
    });
  }

  async describeGroup(group: string, options?: api.CallOptions): Promise<api.GroupDescription> {
    return await this.#run("describeGroup", options, describeGroup, requireGroup(group));
  }

  async deleteGroup(group: string, options?: api.CallOptions): Promise<boolean> {
    return await this.#run("deleteGroup", options, deleteGroup, requireGroup(group));
  }

  async groupOffsets(group: string, options?: api.CallOptions): Promise<api.GroupOffset[]> {
    return await this.#run("groupOffsets", options, groupOffsets, requireGroup(group));
  }

  async listOffsets(
    topic: TopicLike,
    at: Arguments<"listOffsets">[1],
    options?: api.CallOptions,
  ): Promise<api.Position[]> {
    return await this.#run("listOffsets", options, offsetsAt, topicOf(topic).name, timestampOf(at));
  }

  async alterGroupOffsets(
    group: string,
    offsets: readonly api.Position[],
    options?: api.CallOptions,
  ): Promise<void> {
    requireGroup(group);
    await this.#run("alterGroupOffsets", options, alterGroupOffsets, group, positionsOf(offsets));
  }

  async close(options?: api.CallOptions): Promise<void> {
    await this.#context.close(signalOf("close", options));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

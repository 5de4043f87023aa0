/** One application on a shared broker, for the cases that test `sdk/streams/cluster/` without the runtime. */
import { createTopicIfMissing, type TopicSettings } from "../../../client/admin/create_topic.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import type { ConnectionOptions } from "../../../sdk/connection.d.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";
import { Membership, type MembershipOptions } from "../../../sdk/streams/cluster/membership.ts";
import {
  prepareApplication,
  type PreparedApplication,
  type PrepareOptions,
} from "../../../sdk/streams/cluster/prepare.ts";
import {
  sketchPlan,
  type SubtopologySketch,
} from "../../../sdk/streams/cluster/testing/sketch_plan.ts";

/** The broker configs that the cases need. */
export const COORDINATION_CONFIGS = {
  "auto.create.topics.enable": "false",
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": "500",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
};

/** Longer than any test, so that a case cannot pass by waiting for a session to expire. */
const SESSION_TIMEOUT_MS = 600_000;

export type Cases = Readonly<Record<string, (fixture: CoordinationFixture) => Promise<void>>>;

export class CoordinationFixture implements AsyncDisposable {
  readonly id = `app${crypto.randomUUID().slice(0, 8)}`;
  /** A source topic, which `create` gives four partitions. */
  readonly input = `${this.id}.in`;
  readonly cluster: ClusterClient;
  readonly warnings: string[] = [];
  private readonly logger = { info() {}, warn: (text: string) => void this.warnings.push(text) };
  private readonly members: Membership[] = [];

  constructor(readonly connection: ConnectionOptions) {
    this.cluster = clientFactory(connection, "fixture")();
  }

  static async run(connection: ConnectionOptions, run: Cases[string]): Promise<void> {
    await using fixture = new CoordinationFixture(connection);
    await fixture.create(fixture.input);
    await run(fixture);
  }

  async create(name: string, settings: TopicSettings = {}): Promise<void> {
    await createTopicIfMissing(this.cluster, name, { partitions: 4, ...settings });
  }

  async delete(name: string): Promise<void> {
    await this.cluster.request(DeleteTopics, { topics: [{ name }], timeoutMs: 20_000 });
    await waitUntil(async () => !(await this.topics()).includes(name.replace(this.id, "")));
    this.cluster.invalidateTopic(name);
  }

  /** The topics whose names start with the application ID, without it. */
  async topics(): Promise<string[]> {
    const names = (await this.cluster.metadata(null)).topics.map(({ name }) => name!);
    return names.filter((name) => name.startsWith(this.id))
      .map((name) => name.replace(this.id, "")).sort();
  }

  async write(topic: string, timestamp = 0): Promise<void> {
    await using producer = new Producer(this.cluster, { topic });
    await producer.start();
    await producer.send({ key: new Uint8Array(1), value: new Uint8Array(1), timestamp }, 0);
  }

  async commit(topic: string, offset: number, metadata = "{}"): Promise<void> {
    const offsets = [{ topic, partition: 0, offset, metadata }];
    assertEquals(await commitOffsets(this.cluster, this.id, offsets), []);
  }

  /** One sub-topology that reads `input` into the stores. */
  withStores(...stores: string[]): SubtopologySketch[] {
    return [{ sources: [this.input], stores }];
  }

  prepare(
    sketches: readonly SubtopologySketch[],
    { id = this.id, ...options }: Partial<PrepareOptions> & { id?: string } = {},
  ): Promise<PreparedApplication> {
    const { cluster, logger } = this;
    return prepareApplication(cluster, sketchPlan(id, sketches), { logger, ...options });
  }

  /** Does what a start does, except for joining the group. */
  async start(...args: Parameters<CoordinationFixture["prepare"]>): Promise<PreparedApplication> {
    const application = await this.prepare(...args);
    await application.confirm();
    return application;
  }

  member(application: PreparedApplication, options: Partial<MembershipOptions> = {}): Membership {
    const member = new Membership({
      application,
      connection: this.connection,
      processId: crypto.randomUUID(),
      address: null,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      localTasks: () => new Map(),
      logger: this.logger,
      wake() {},
      ...options,
    });
    this.members.push(member);
    return member;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.leave()));
    this.cluster.close();
  }
}

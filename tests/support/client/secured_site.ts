/** Three node processes with ACLs, and an application that authenticates with SCRAM and may use the names `app-*`. */
import { createAcls } from "../../../client/admin/acls.ts";
import { alterQuotas } from "../../../client/admin/quotas.ts";
import { setPassword } from "../../../client/admin/scram_passwords.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { until } from "../../../lib/testing/wait.ts";
import { DescribeAcls } from "../../../protocol/messages/29_describe_acls.ts";
import type { ClientQuotaKey } from "../../../quota/quota_managers.ts";
import type { ConnectionOptions } from "../../../sdk/connection.d.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { createAcl } from "../../../security/testing/acls.ts";
import { launchThreeNodes } from "../processes/node_cluster.ts";
import type { NodeProcess } from "../processes/node_process.ts";
import { electionsBetween, readLeaderEpochs } from "./leader_epochs.ts";

const ADMIN = { mechanism: "PLAIN", username: "admin", password: "admin-secret" } as const;
const APPLICATION = { mechanism: "SCRAM-SHA-256", username: "app", password: "secret" } as const;

const CONFIGS = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
  "listener.name.sasl_plaintext.plain.sasl.jaas.config":
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin-secret";',
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:admin",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "3",
  "group.initial.rebalance.delay.ms": "0",
  "group.share.assignment.interval.ms": "0",
};

export type Quotas = Partial<Record<ClientQuotaKey, number>>;

/** Brokers apply changes in order, so one that has a new ACL also has the earlier users, ACLs and quotas. */
async function awaitMetadata(admin: ClusterClient, marker: string): Promise<void> {
  await admin.withRetries(() => createAcls(admin, [createAcl("", { name: marker })]));
  const filter = {
    resourceTypeFilter: ResourceType.TOPIC,
    resourceNameFilter: marker,
    patternTypeFilter: PatternType.LITERAL,
    operation: AclOperation.ANY,
    permissionType: PermissionType.ANY,
    principalFilter: null,
    hostFilter: null,
  };
  for (const node of await admin.nodes()) {
    await until(async () =>
      (await admin.sendToNode(node, DescribeAcls, filter)).resources.length > 0
    );
  }
}

export class SecuredSite implements AsyncDisposable {
  readonly nodes = new Map<number, NodeProcess>();

  private constructor(private readonly directory: string) {}

  static async start(configs: Record<string, string> = {}): Promise<SecuredSite> {
    await using onFailure = new AsyncDisposableStack();
    const site = onFailure.use(new SecuredSite(await Deno.makeTempDir({ prefix: "takhin_" })));
    await launchThreeNodes({ ...CONFIGS, ...configs, "log.dirs": site.directory }, site.nodes);
    await site.administer(async (admin) => {
      await until(async () => (await admin.nodes()).length === site.nodes.size);
      await admin.withRetries(() => setPassword(admin, APPLICATION.username, APPLICATION.password));
      const names = [
        { type: "TOPIC", name: "app-" },
        { type: "TOPIC", name: "dlq.app-" },
        { type: "GROUP", name: "app-" },
        { type: "TRANSACTIONAL_ID", name: "app-" },
      ] as const;
      const grant = { user: APPLICATION.username, pattern: "PREFIXED", operation: "ALL" } as const;
      const acls = names.map((resource) => createAcl("", { ...resource, ...grant }));
      await admin.withRetries(() => createAcls(admin, acls));
    });
    onFailure.move();
    return site;
  }

  get bootstrapServers(): string {
    return Array.from(this.nodes.values(), ({ address }) => address).join();
  }

  /** Returns the application's options for a client ID, once all brokers apply its quotas. */
  async connection(clientId: string, quotas: Quotas = {}): Promise<ConnectionOptions> {
    const values = Object.entries(quotas);
    await this.administer(async (admin) => {
      if (values.length > 0) {
        await admin.withRetries(() => alterQuotas(admin, { clientId }, values));
      }
      await awaitMetadata(admin, clientId);
    });
    return { bootstrapServers: this.bootstrapServers, clientId, sasl: APPLICATION };
  }

  /**
   * Returns a check for whether a leader has changed since this call, in a coordinator's topic or one
   * whose name contains `name`.
   */
  async watchLeaders(name: string): Promise<() => Promise<boolean>> {
    const before = await this.administer(readLeaderEpochs);
    return async () => {
      const elections = electionsBetween(before, await this.administer(readLeaderEpochs));
      return elections.keys().some((each) => each.startsWith("__") || each.includes(name));
    };
  }

  async killLeader(topic: string, partition: number): Promise<void> {
    const leaders = await this.administer((admin) =>
      admin.withRetries(() => admin.leaders(topic, [partition]))
    );
    const [id] = leaders.keys();
    await this.nodes.get(id)!.kill();
  }

  private async administer<T>(run: (admin: ClusterClient) => Promise<T>): Promise<T> {
    const options = { bootstrapServers: this.bootstrapServers, sasl: ADMIN };
    using admin = clientFactory(options, "admin")({ retryTimeoutMs: 60_000 });
    return await run(admin);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.values().map((node) => node.kill()));
    await Deno.remove(this.directory, { recursive: true });
  }
}

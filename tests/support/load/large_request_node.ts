/** A secured node for the requests of `large_requests.ts`, with users that have no, some and all permissions. */
import { systemRandom } from "../../../lib/random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { DescribeGroups } from "../../../protocol/messages/15_describe_groups.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import type { Api } from "../../../protocol/schema/schema.ts";
import { authenticateClient } from "../../../security/sasl/client_authentication.ts";
import { SECURED, SecuredBroker } from "../secured_broker.ts";
import { createTopic } from "../test_broker.ts";
import { WireClient } from "../wire_client.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

/** `alice` has no ACLs, `bob` has all permissions on resources with the prefix `even-`, `admin` is a super user. */
export const USERS = ["alice", "bob", "admin"] as const;

const CONFIGS = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
  "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
  "listener.name.controller.plain.sasl.jaas.config":
    SECURED["listener.name.sasl_plaintext.plain.sasl.jaas.config"],
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "group.initial.rebalance.delay.ms": "0",
  "auto.create.topics.enable": "false",
  "delegation.token.secret.key": "secret",
};

export class LargeRequestNode implements AsyncDisposable {
  private constructor(readonly secured: SecuredBroker, readonly topicId: string) {}

  /** Starts a node with the topic `even-0` and loaded coordinators. */
  static async start(): Promise<LargeRequestNode> {
    const secured = await SecuredBroker.start(CONFIGS);
    const topicId = await createTopic(secured.admin, "even-0");
    const permission = {
      user: "bob",
      name: "even-",
      pattern: "PREFIXED",
      operation: "ALL",
    } as const;
    const types = ["TOPIC", "GROUP", "TRANSACTIONAL_ID"] as const;
    await secured.allow(...types.map((type) => ({ ...permission, type })));
    await waitUntil(() => areCoordinatorsLoaded(secured.admin));
    return new LargeRequestNode(secured, topicId);
  }

  /** Connects to a listener that serves the API. The caller closes the connection. */
  async connect({ listeners }: Api, user: string): Promise<WireClient> {
    if (listeners.includes("broker")) return await this.secured.as(user);
    const address = this.secured.node.broker.boundAddresses
      .find((each) => each.startsWith("CONTROLLER"))!;
    const client = await WireClient.connect(Number(address.split(":")[2]));
    await authenticateClient(
      client,
      { mechanism: "PLAIN", user, password: `${user}-secret` },
      systemRandom,
    );
    return client;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.secured[Symbol.asyncDispose]();
  }
}

async function areCoordinatorsLoaded(client: WireClient): Promise<boolean> {
  for (const keyType of [0, 1]) {
    await client.request(FindCoordinator, 4, { keyType, coordinatorKeys: ["a"] });
  }
  const { groups } = await client.request(DescribeGroups, 5, { groups: ["a", "b"] });
  const producer = { transactionalId: "even-0", transactionTimeoutMs: 60_000 };
  return [...groups, await client.request(InitProducerId, 4, producer)]
    .every(({ errorCode }) => errorCode === ErrorCode.NONE);
}

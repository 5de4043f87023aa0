/** A node with SASL/PLAIN authentication and ACLs. `admin` is a super user. */
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { Acl } from "../../security/acl.ts";
import type { AclDraft } from "../../security/testing/acls.ts";
import { createAcl } from "../../security/testing/acls.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import type { Broker } from "../../server/broker.ts";
import { type Configs, TestBroker } from "./test_broker.ts";
import type { WireClient } from "./wire_client.ts";

const MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule";
const USERS = ["admin", "alice", "bob"].map((name) => `user_${name}="${name}-secret"`).join(" ");

/** Every client must log in, and then has full access. */
export const SASL_ONLY: Configs = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
  "inter.broker.listener.name": "SASL_PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "listener.name.sasl_plaintext.plain.sasl.jaas.config": `${MODULE} required ${USERS};`,
  "connection.failed.authentication.delay.ms": "0",
};

export const SECURED: Configs = {
  ...SASL_ONLY,
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:admin",
};

export class SecuredBroker implements AsyncDisposable {
  private constructor(readonly node: TestBroker, readonly admin: WireClient) {}

  static async start(
    configs: Configs = {},
    options?: Parameters<typeof TestBroker.start>[1],
  ): Promise<SecuredBroker> {
    const node = await TestBroker.start({ ...SECURED, ...configs }, options);
    return new SecuredBroker(node, await connectAs(node, "admin"));
  }

  /** Returns a connection that is authenticated as the user. */
  as(user: string): Promise<WireClient> {
    return connectAs(this.node, user);
  }

  async allow(...drafts: AclDraft[]): Promise<void> {
    const creations = drafts.map((draft) => {
      const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", draft);
      return { ...acl, resourcePatternType };
    });
    const { results } = await this.admin.request(CreateAcls, 3, { creations });
    const failed = results.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) throw new Error(failed.errorMessage ?? String(failed.errorCode));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

async function connectAs(node: TestBroker, user: string): Promise<WireClient> {
  const client = await node.connect();
  const credentials = { mechanism: "PLAIN", user, password: `${user}-secret` };
  await authenticateClient(client, credentials, systemRandom);
  return client;
}

/** Stores ACLs on the active controller without its checks, as Kafka or an earlier release may. */
export function storeAcls(broker: Broker, acls: readonly Acl[]): Promise<void> {
  const { controller } = broker["metadata"];
  const records = acls.map((acl) =>
    metadataRecord("AccessControlEntryRecord", 0, { ...acl, id: randomUuid(systemRandom) })
  );
  return controller.submit(() => ({ records, response: undefined }));
}

/** A node with the console, the schema registry and the REST proxy, called over HTTP with API keys. */
import type { Role } from "../../../services/host.ts";
import { startAtEarliest } from "../../support/share_groups.ts";
import { type Configs, createTopic, TestBroker } from "../../support/test_broker.ts";
import { apiKeyConfig, ROLES } from "../../../config/api_keys.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { PROXY } from "../../../services/proxy/mount.ts";
import { REGISTRY } from "../../../services/registry/mount.ts";
import { createApiKey } from "../../../security/api_keys.ts";
import { produceRecords } from "../../support/topics.ts";

export const PROXY_V2 = "application/vnd.kafka.v2+json";

export interface Reply {
  readonly status: number;
  readonly text: string;
}

export class HttpNode implements AsyncDisposable {
  private readonly keys = new Map<Role, string>();
  private consumers = 0;
  /** The role of later calls. Its key has the principal `ApiKey:ROLE`. */
  role: Role = "write";

  private constructor(readonly node: TestBroker) {}

  static async start(configs: Configs): Promise<HttpNode> {
    const options = { httpAddress: "127.0.0.1:0", mounts: [CONSOLE, REGISTRY, PROXY] };
    const allConfigs = { "group.initial.rebalance.delay.ms": "0", ...configs };
    const fixture = new HttpNode(await TestBroker.start(allConfigs, options));
    const random = new SeededRandom(1);
    for (const role of ROLES) {
      const grant = { role, principal: null, expiresMs: null };
      const { key, value } = createApiKey(role, grant, Date.now(), random);
      await fixture.setConfig(4, "", apiKeyConfig(role), JSON.stringify(value));
      fixture.keys.set(role, key);
    }
    return fixture;
  }

  get url(): string {
    return this.node.broker.httpUrl!;
  }

  get authorization(): string {
    return `Bearer ${this.keys.get(this.role)}`;
  }

  async setConfig(
    resourceType: 2 | 4,
    resourceName: string,
    name: string,
    value: string,
  ): Promise<void> {
    using client = this.node.broker.serviceHost.internalClient("test");
    const { responses } = await client.request(IncrementalAlterConfigs, {
      resources: [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }],
    });
    assertEquals(responses.map(({ errorMessage }) => errorMessage), [null]);
  }

  async createTopics(...topics: string[]): Promise<void> {
    const client = await this.node.connect();
    for (const topic of topics) await createTopic(client, topic);
  }

  async produce(topic: string, ...records: RecordInput[]): Promise<void> {
    using client = this.node.broker.serviceHost.internalClient("test");
    await produceRecords(client, topic, records);
  }

  /** `path` may also be a URL of one of the node's other listeners. */
  async call(
    method: string,
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Reply> {
    const response = await fetch(new URL(path, this.url), {
      method,
      headers: {
        authorization: this.authorization,
        "content-type": "application/json",
        ...headers,
      },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  }

  /** Polls once with a new REST proxy consumer. `subscription` is the body of a subscription request. */
  async consume(subscription: object, format = "binary", base = "/proxy"): Promise<Reply> {
    const headers = { "content-type": PROXY_V2 };
    const group = `${base}/consumers/group-${this.consumers++}`;
    const settings = {
      name: "c",
      format,
      "auto.offset.reset": "earliest",
      "fetch.min.bytes": 1,
      "consumer.request.timeout.ms": 60_000,
    };
    assertEquals((await this.call("POST", group, settings, headers)).status, 200);
    const instance = `${group}/instances/c`;
    const how = "partitions" in subscription ? "assignments" : "subscription";
    assertEquals(
      (await this.call("POST", `${instance}/${how}`, subscription, headers)).status,
      204,
    );
    const accept = `application/vnd.kafka.${format}.v2+json`;
    const reply = await this.call("GET", `${instance}/records`, undefined, { ...headers, accept });
    await this.call("DELETE", instance, undefined, headers);
    return reply;
  }

  /** Receives once with a new REST proxy share consumer. Returns the first reply that is not a success, if any. */
  async receive(topic: string): Promise<Reply> {
    const headers = { "content-type": PROXY_V2 };
    const group = `group-${this.consumers++}`;
    await startAtEarliest(await this.node.connect(), group);
    const path = `/proxy/share-consumers/${group}`;
    const created = await this.call("POST", path, { name: "c", topics: [topic] }, headers);
    if (created.status !== 200) return created;
    const reply = await this.call("GET", `${path}/instances/c/records?timeout=60000`);
    await this.call("DELETE", `${path}/instances/c`);
    return reply;
  }

  /** Subscribes to a live channel. Returns the messages up to the first that has records or an error. */
  async subscribe(request: object): Promise<string> {
    const url = `${this.url.replace(/^http/, "ws")}/api/v1/live`;
    const socket = new WebSocket(url, { headers: { authorization: this.authorization } });
    const messages: string[] = [];
    socket.onopen = () => socket.send(JSON.stringify(request));
    socket.onmessage = ({ data }) => {
      messages.push(data);
      const { type, items } = JSON.parse(data);
      if (type === "error" || (type === "records" && items.length > 0)) socket.close();
    };
    await new Promise((resolve) => socket.onclose = resolve);
    return messages.join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
  }
}

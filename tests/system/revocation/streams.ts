/** Every kind of long-lived HTTP and gRPC request, and a node that serves them. */
import { Code, ConnectError, createClient, type Transport } from "@connectrpc/connect";
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
} from "@connectrpc/connect-node";
import type { HttpService } from "../../../services/host.ts";
import { type AuthHeaders, Credentials } from "../../support/credentials.ts";
import { SECURED } from "../../support/secured_broker.ts";
import { type Configs, TestBroker } from "../../support/test_broker.ts";
import { ServerReflection } from "../../../services/console/grpc/generated/grpc/reflection/v1/reflection_pb.ts";
import {
  MetricsService,
  RecordService,
} from "../../../services/console/grpc/generated/takhin/console/v1/console_pb.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { PROXY } from "../../../services/proxy/mount.ts";

const encoder = new TextEncoder();

/** A route that was written without any thought of revocation. */
const REVOCATION_UNAWARE_SERVICE: HttpService = {
  path: "/careless",
  open: () => ({
    handle(request, { upgradeWebSocket }) {
      if (request.headers.get("upgrade") === "websocket") {
        return upgradeWebSocket().response;
      }
      return new Response(new ReadableStream({ start: (c) => c.enqueue(encoder.encode("\n")) }));
    },
    close() {},
  }),
};

export class StreamsFixture implements AsyncDisposable {
  readonly credentials: Credentials;

  private constructor(readonly node: TestBroker) {
    this.credentials = new Credentials(node.broker);
  }

  /** Has the topic `t`. */
  static async start(configs: Configs = {}): Promise<StreamsFixture> {
    const fixture = new StreamsFixture(
      await TestBroker.start({ ...SECURED, "takhin.grpc.address": "127.0.0.1:0", ...configs }, {
        httpAddress: "127.0.0.1:0",
        mounts: [CONSOLE, PROXY, REVOCATION_UNAWARE_SERVICE],
      }),
    );
    await fixture.createTopic("t");
    return fixture;
  }

  async createTopic(name: string): Promise<void> {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1 }];
    await this.credentials.client.request(CreateTopics, { topics, timeoutMs: 10_000 });
  }

  get url(): string {
    return this.node.broker.httpUrl!;
  }

  transport(protocol: "grpc" | "grpcWeb" | "connect"): Transport {
    const http = { baseUrl: this.url, httpVersion: "1.1" } as const;
    if (protocol === "connect") return createConnectTransport(http);
    if (protocol === "grpcWeb") return createGrpcWebTransport(http);
    const listening = this.node.logger.lines.find(({ message }) =>
      message === "listening for gRPC"
    )!;
    return createGrpcTransport({ baseUrl: `http://${listening.fields.address}` });
  }

  fetch(headers: AuthHeaders, method: string, path: string, body?: unknown): Promise<Response> {
    const isV2 = path.startsWith("/proxy/consumers");
    const type = isV2 ? "application/vnd.kafka.v2+json" : "application/json";
    return fetch(this.url + path, {
      method,
      headers: { ...headers, ...body === undefined ? {} : { "content-type": type } },
      body: body instanceof ReadableStream ? body : JSON.stringify(body),
    });
  }

  async status(
    headers: AuthHeaders,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<number> {
    const response = await this.fetch(headers, method, path, body);
    await response.body?.cancel();
    return response.status;
  }

  /** Logs in as a browser does, and returns the cookie. */
  async session(headers: AuthHeaders): Promise<AuthHeaders> {
    const response = await this.fetch(headers, "POST", "/session");
    await response.body?.cancel();
    assertEquals(response.status, 200);
    return { cookie: response.headers.getSetCookie()[0].split(";")[0] };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.credentials[Symbol.dispose]();
    await this.node[Symbol.asyncDispose]();
  }
}

/** `ended` resolves with how the server ended the stream. */
export interface OpenStream {
  readonly ended: Promise<string>;
}

export type Open = (fixture: StreamsFixture, headers: AuthHeaders) => Promise<OpenStream>;

export const ABORTED = "aborted";

const textOf = (response: Response): Promise<string> => response.text().catch(() => ABORTED);

/** `ended` has the first error message, or else the close code. */
export function webSocket(path: string, subscribe?: string): Open {
  return async (fixture, headers) => {
    const url = fixture.url.replace("http", "ws") + path;
    const socket = new WebSocket(url, { headers } as unknown as string[]);
    const opened = Promise.withResolvers<unknown>();
    const ended = Promise.withResolvers<string>();
    socket.onopen = () =>
      subscribe ? socket.send(JSON.stringify({ subscribe })) : opened.resolve(0);
    socket.onerror = () => opened.reject(new Error("the WebSocket was rejected"));
    socket.onclose = ({ code }) => ended.resolve(code === 1008 ? "closed 1008" : ABORTED);
    socket.onmessage = ({ data }) => {
      const { type, channel, error } = JSON.parse(data);
      if (type !== "error") return opened.resolve(0);
      opened.reject(new Error(data));
      if (channel !== null) ended.resolve(error.name);
    };
    await opened.promise;
    return { ended: ended.promise };
  };
}

async function grpcStream(messages: AsyncIterable<unknown>): Promise<OpenStream> {
  const iterator = messages[Symbol.asyncIterator]();
  await iterator.next();
  const drain = async () => {
    while (!(await iterator.next()).done);
    return "completed";
  };
  return { ended: drain().catch((error) => Code[ConnectError.from(error).code]) };
}

export const tail =
  (protocol: Parameters<StreamsFixture["transport"]>[0]): Open => (fixture, headers) =>
    grpcStream(
      createClient(RecordService, fixture.transport(protocol)).tail({ topic: "t" }, { headers }),
    );

export const watch =
  (protocol: Parameters<StreamsFixture["transport"]>[0]): Open => (fixture, headers) =>
    grpcStream(createClient(MetricsService, fixture.transport(protocol)).watch({}, { headers }));

export const reflection: Open = (fixture, headers) => {
  async function* requests() {
    yield { messageRequest: { case: "listServices", value: "" } } as const;
    await new Promise(() => {});
  }
  const client = createClient(ServerReflection, fixture.transport("grpc"));
  return grpcStream(client.serverReflectionInfo(requests(), { headers }));
};

/** A request body that has one chunk and never ends. */
const endless = (chunk: string) =>
  new ReadableStream({ start: (controller) => controller.enqueue(encoder.encode(chunk)) });

export const produceStream: Open = async (fixture, headers) => {
  const path = `/proxy/v3/clusters/${fixture.node.broker.serviceHost.clusterId}/topics/t/records`;
  const response = await fixture.fetch(headers, "POST", path, endless("{}"));
  return { ended: textOf(response).then((text) => /"error_code":401/.test(text) ? "401" : text) };
};

/** The import has no response until it ends, so a later request shows that it has been admitted. */
export const upload: Open = async (fixture, headers) => {
  const response = fixture.fetch(headers, "POST", "/api/v1/topics/t/import", endless("\n"));
  const ended = response.then(
    (result) => textOf(result).then(() => `${result.status}`),
    () => ABORTED,
  );
  await fixture.status(headers, "GET", "/api/v1/topics/t");
  return { ended };
};

export const CONSUMER = "/proxy/consumers/g/instances/i";

export const longPoll: Open = async (fixture, headers) => {
  const settings = { "name": "i", "consumer.request.timeout.ms": 60_000 };
  assertEquals(await fixture.status(headers, "POST", "/proxy/consumers/g", settings), 200);
  const partitions = [{ topic: "idle", partition: 0 }];
  assertEquals(
    await fixture.status(headers, "POST", `${CONSUMER}/assignments`, { partitions }),
    204,
  );
  const ended = fixture.status(headers, "GET", `${CONSUMER}/records`).then(() => "responded");
  return { ended };
};

export const revocationUnaware: Open = async (fixture, headers) => ({
  ended: textOf(await fixture.fetch(headers, "GET", "/careless/")),
});

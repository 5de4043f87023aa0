/** A node process with every feature enabled, and everything that it has output so far. */
import { pathToFileURL } from "node:url";
import { createSecureConnect } from "../../../cli/connection/client_security.ts";
import { run } from "../../../cli/testing/run.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { formatProperties } from "../../../lib/text/properties.ts";
import { FAST_START } from "../../support/connect/connect_node.ts";
import { type AuthHeaders, basic } from "../../support/credentials.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { TAKHIN_READY } from "../../support/processes/takhin.ts";
import type { TemporaryDirectory } from "../../support/temporary_directory.ts";
import type { Configs } from "../../support/test_broker.ts";
import { Canaries } from "./canaries.ts";
import { secretVariables, staticSecrets } from "./node_secrets.ts";

export interface Output {
  /** What the policy refers to, such as `bucket` or `http monitor`. */
  readonly place: string;
  /** Such as the path of a file, or the route. */
  readonly item: string;
  readonly content: string | Uint8Array;
}

export class Site implements AsyncDisposable {
  readonly canaries = new Canaries();
  readonly outputs: Output[] = [];
  readonly address = `${HOST}:${freePort()}`;
  readonly httpAddress = `${HOST}:${freePort()}`;
  readonly masked = this.name("masked");
  readonly encrypted = this.name("encrypted");
  readonly sasl = {
    mechanism: "SCRAM-SHA-256",
    username: "admin",
    password: this.canaries.plant("static secret", "initial.users"),
  } as const;
  /** The HTTP credentials of each kind of caller. */
  readonly callers = new Map<string, AuthHeaders>([
    ["anonymous", {}],
    ["admin", basic("admin", this.sasl.password)],
  ]);
  node!: NodeProcess;
  /** A super user's client. */
  client!: ClusterClient;

  /** Stands in for every external system. It rejects each request, and quotes it in the response. */
  private readonly server = Deno.serve(
    { hostname: HOST, port: 0, onListen() {} },
    async (request) => {
      const message = `${await request.text()} ${request.url} ${[...request.headers.values()]}`;
      this.record("external system", request.url, message);
      const error = request.url.endsWith("/v1/config") ? { message } : message;
      return Response.json({ error, error_code: 400, message }, { status: 400 });
    },
  );
  readonly external = `${HOST}:${this.server.addr.port}`;

  constructor(readonly directory: TemporaryDirectory) {}

  /** Returns a name that an anonymized debug bundle must not contain. */
  name(label: string): string {
    return `${label}-${this.canaries.plant("name", label)}`;
  }

  record(place: string, item: string, content: string | Uint8Array): void {
    this.outputs.push({ place, item, content });
  }

  /** Writes a file that the operator would provide, and returns its path. */
  input(name: string, content: string): string {
    this.record("input", name, content);
    Deno.writeTextFileSync(this.directory.join(name), content);
    return this.directory.join(name);
  }

  private configs(): Configs {
    const { directory } = this;
    return {
      ...FAST_START,
      ...staticSecrets(this.canaries, this.external),
      "listeners": `SASL_PLAINTEXT://${this.address}`,
      "inter.broker.listener.name": "SASL_PLAINTEXT",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
      "connection.failed.authentication.delay.ms": "0",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin",
      "log.dirs": directory.join("data"),
      "share.coordinator.state.topic.num.partitions": "1",
      "remote.log.storage.system.enable": "true",
      "remote.log.manager.task.interval.ms": "200",
      "takhin.remote.url": pathToFileURL(directory.join("bucket")).href,
      "takhin.remote.lag.ms": "0",
      "takhin.remote.new.topics": "true",
      "takhin.http.address": this.httpAddress,
      "takhin.log.level": "debug",
      "takhin.log.file": directory.join("logs", "node.log"),
      "takhin.audit.log": directory.join("logs", "audit.log"),
      "takhin.audit.topic": "audit",
      "takhin.mask.fields": `${this.masked}:email`,
      "takhin.mask.exempt.connectors": "*",
      "takhin.connect.file.dirs": directory.join("files"),
      "takhin.connect.secret.dirs": directory.join("secrets"),
      "takhin.connect.secret.variables": "CONNECTOR_SECRET",
      "takhin.connect.workers.max": "16",
    };
  }

  async start(overrides: Configs = {}): Promise<void> {
    for (const name of ["files", "secrets", "logs"]) Deno.mkdirSync(this.directory.join(name));
    const environment = {
      ...secretVariables(this.canaries),
      AWS_EC2_METADATA_DISABLED: "true",
      CONNECTOR_SECRET: this.canaries.plant("provided secret", "env"),
    };
    this.record("input", "environment", JSON.stringify(environment));
    const configs = { ...this.configs(), ...overrides };
    this.node = NodeProcess.launch({
      dataDirectory: this.directory.join("data"),
      settings: { "listeners": null, "takhin.http.address": null },
      arguments: [
        "--config",
        this.input("server.properties", formatProperties(Object.entries(configs))),
      ],
      environment,
    });
    await this.node.logged(TAKHIN_READY);
    const security = {
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": this.sasl.mechanism,
      "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required " +
        `username="admin" password="${this.sasl.password}";`,
    };
    const connect = await createSecureConnect({
      path: this.input("client.properties", formatProperties(Object.entries(security))),
      entries: new Map(
        Object.entries(security).map(([key, value]) => [key, { key, value, line: 1 }]),
      ),
    });
    const clientId = this.name("client");
    this.client = new ClusterClient({ bootstrapServers: this.address, connect, clientId });
  }

  /** Runs a command that must succeed, and records its output. */
  async command(...args: string[]): Promise<string> {
    const { code, out, err } = await run(...args);
    assertEquals(code, 0, `${args.join(" ")}: ${out}${err}`);
    this.record("command", args.slice(0, 2).join(" "), out + err);
    return out;
  }

  clientCommand(...args: string[]): Promise<string> {
    const config = this.directory.join("client.properties");
    return this.command(...args, "-b", this.address, "--command-config", config);
  }

  /** Sends a request, and records the headers and the body of its response. */
  async http(
    caller: string,
    method: string,
    path: string,
    body?: unknown,
    headers: AuthHeaders = {},
  ): Promise<{ status: number; text: string }> {
    const response = await fetch(`http://${this.httpAddress}${path}`, {
      method,
      headers: { "content-type": "application/json", ...this.callers.get(caller), ...headers },
      body: body === undefined ? undefined : JSON.stringify(body),
      redirect: "manual",
    });
    const text = await response.text();
    this.record(`http ${caller}`, `${method} ${path}`, `${[...response.headers]}\n${text}`);
    return { status: response.status, text };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client?.close();
    await this.node?.kill();
    await this.server.shutdown();
  }
}

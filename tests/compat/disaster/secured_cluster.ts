/** Three nodes with TLS, SCRAM, ACLs and tiered storage, operated through a shell as in the guides. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import type { StoreStatus } from "../../../cluster/remote_restore/status.ts";
import { CONNECT_STATUS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { ConnectionOptions } from "../../../sdk/connection.d.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { basic } from "../../support/credentials.ts";
import { forMachine, guideBlocks, type GuideReader } from "../../support/guides/security_guide.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { TAKHIN_READY } from "../../support/processes/takhin.ts";
import type { S3Server } from "../../support/s3_server.ts";
import { requireTrue } from "../report.ts";

const RESTORE_GUIDE = new URL(
  "../../../docs/operate/restore-from-object-store.md",
  import.meta.url,
);
const SECTION = "Secure three nodes";
const NODE_IDS = [1, 2, 3];
const NODE_SETTINGS =
  /^(node\.id|(advertised\.)?listeners|log\.dirs|ssl\.keystore\.location)=.*\n/gm;
const ADMIN = { username: "admin", password: "change-me" };

/** Uploads start early, and the internal topics are small. */
const FAST = `
remote.log.manager.task.interval.ms=300
takhin.remote.lag.ms=0
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
`;

export class SecuredCluster {
  private readonly httpAddress = `${HOST}:${freePort()}`;
  readonly api: ConnectApi = new ConnectApi(
    `http://${this.httpAddress}/connect`,
    basic(ADMIN.username, ADMIN.password),
  );

  constructor(private readonly reader: GuideReader, private readonly s3: S3Server) {}

  path(name: string): string {
    return this.reader.directory.join(name);
  }

  /** Runs a script as the administrator, and returns its output. */
  shell(script: string): Promise<string> {
    const variables = Object.entries({ ...this.s3.env, XDG_CONFIG_HOME: this.path("home") });
    const exports = variables.map(([name, value]) => `export ${name}='${value}'\n`);
    return this.reader.shell(exports.join("") + script);
  }

  connection(user = ADMIN): ConnectionOptions {
    return {
      bootstrapServers: this.reader.nodes.map(({ port }) => `localhost:${port}`).join(","),
      tls: { ca: Deno.readTextFileSync(this.path("ca.crt")) },
      sasl: { mechanism: "SCRAM-SHA-512", ...user },
    };
  }

  /** The caller closes it. */
  client(): ClusterClient {
    return clientFactory(this.connection(), "disaster")({});
  }

  async create(): Promise<void> {
    await this.reader.follow(await guideBlocks(SECTION, "1. Create certificates"));
    await this.shell(
      'umask 077; mkdir files; echo "k=$(openssl rand -base64 32)" >encryption.keys',
    );
    await this.writeConfigs();
    await this.start(NODE_IDS, { TAKHIN_INITIAL_USERS: `${ADMIN.username}:${ADMIN.password}` });
    await this.reader.follow((await guideBlocks(SECTION, "3. Verify")).slice(0, 1));
    await this.shell(`
      takhin api-key create operator --role admin --principal User:admin \\
        --command-config admin.properties | grep -o 'takhin_operator_[^ ]*' >api.key
      takhin profile create admin --command-config admin.properties \\
        --http http://${this.httpAddress} --api-key-file api.key
      takhin profile use admin`);
  }

  /** Only the store, the certificates and the encryption key survive. */
  async destroy(): Promise<void> {
    await Promise.all(this.reader.nodes.splice(0).map((node) => node.kill()));
    await this.shell("rm -r node-? server-?.properties");
  }

  /** Runs the commands of the restore guide, and returns the output of the restore. */
  async restore(): Promise<string> {
    const guide = await Deno.readTextFile(RESTORE_GUIDE);
    await this.recoverConfigs(/^takhin .* --print-config/m.exec(guide)![0]);
    const steps = /^## Restore a cluster\n[^]*?^#/m.exec(guide)![0];
    const commands = steps.match(/^ +takhin remote restore .*$/gm) ?? [];
    requireTrue(commands.length === 2, `the guide has ${commands.length} restore commands`);
    const output = await this.shell(
      commands.join("\n").replaceAll("/etc/takhin/server.properties", "server-1.properties"),
    );
    await this.start(NODE_IDS.slice(0, 1));
    await this.start(NODE_IDS.slice(1));
    await this.shell("takhin cluster wait; takhin cluster status");
    const connectors = await this.shell("takhin connector list --json");
    for (const line of connectors.trim().split("\n")) {
      await this.shell(`takhin connector restart ${JSON.parse(line).name}`);
    }
    return output;
  }

  /** Waits until the store has all current records, except those of the delayed topics. */
  async waitForUploads(delayed: readonly string[] = []): Promise<void> {
    using client = this.client();
    const skipped = [CONNECT_STATUS_TOPIC, TRANSACTION_STATE_TOPIC, ...delayed];
    const ends = new Map<string, number>();
    for (const { name } of (await client.metadata(null)).topics) {
      if (!skipped.includes(name!)) ends.set(name!, await listOffset(client, name!, 0, LATEST));
    }
    await eventually("the uploads", async (observe) => {
      const { partitions, unknownDirectories }: StoreStatus = JSON.parse(
        await this.shell(`takhin remote status --url s3://${this.s3.bucket} --json`),
      );
      const stored = new Map(partitions.map(({ topic, endOffset }) => [topic, endOffset]));
      const pending = [...ends].filter(([topic, end]) => (stored.get(topic) ?? 0) < end);
      observe(JSON.stringify({ pending, unknownDirectories }));
      return pending.length + unknownDirectories.length === 0 || undefined;
    });
  }

  /** The operator adjusts the keys that differ between nodes, and loses the retention while editing. */
  private async recoverConfigs(command: string): Promise<void> {
    const printed = await this.shell(command.replace("my-bucket/production", this.s3.bucket));
    const common = printed.replace(NODE_SETTINGS, "").replace(/^log\.retention\..*\n/gm, "");
    const [file] = await guideBlocks(SECTION, "2. Start the nodes");
    const own = `# server.properties\n${file.match(NODE_SETTINGS)!.join("")}`;
    for (const id of NODE_IDS) {
      await this.reader.follow([forMachine(own, id)], id);
      await Deno.writeTextFile(this.path(`server-${id}.properties`), common, { append: true });
    }
  }

  private async writeConfigs(): Promise<void> {
    const [file] = await guideBlocks(SECTION, "2. Start the nodes");
    const common = `${file}${FAST}
log.retention.ms=-1
remote.log.storage.system.enable=true
takhin.remote.url=s3://${this.s3.bucket}
takhin.remote.new.topics=true
takhin.encryption.keys.file=encryption.keys
takhin.connect.file.dirs=${this.path("files")}
`;
    for (const id of NODE_IDS) await this.reader.follow([forMachine(common, id)], id);
  }

  private async start(ids: readonly number[], variables = {}): Promise<void> {
    const { nodes, directory: { path } } = this.reader;
    for (const id of ids) {
      const http = id === 1 ? this.httpAddress : "";
      nodes.push(NodeProcess.launch({
        dataDirectory: path,
        cwd: path,
        settings: { "listeners": null, "log.dirs": null, "takhin.http.address": http },
        environment: { ...this.s3.env, ...variables },
        arguments: ["--config", `server-${id}.properties`],
      }));
    }
    await Promise.all(nodes.map((node) => node.logged(TAKHIN_READY)));
  }
}

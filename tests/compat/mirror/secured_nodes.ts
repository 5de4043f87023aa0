/** One or three nodes of Apache Kafka or of Takhin, configured as in the security guide, with their own CA. */
import { systemRandom } from "../../../lib/random.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { forMachine, guideBlocks, GuideReader } from "../../support/guides/security_guide.ts";
import {
  formatStorage,
  javaCommand,
  KAFKA_MAIN,
  KAFKA_READY,
} from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { TAKHIN_READY, takhinInvocation } from "../../support/processes/takhin.ts";

const SECTION = "Secure three nodes";
const NODE_IDS = [1, 2, 3];
const KAFKA_HEAP_MIB = 512;
const START_TIMEOUT_MS = 180_000;

export const SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule";

const KAFKA_CONFIGS = `
listener.name.client.scram-sha-512.sasl.jaas.config=${SCRAM_MODULE} required;
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
`;

/** The nodes share a machine, so they cannot all use the default HTTP ports. */
const TAKHIN_CONFIGS = ["http", "registry", "proxy", "connect"].map((name) =>
  `takhin.${name}.address=\n`
).join("");

const SINGLE_NODE_CONFIGS = `
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
`;

function forSingleNode(block: string): string {
  return block.replace(/,(\d@)?kafka-[23]\.example\.org:\d+/g, "")
    .replace(/^default\.replication\.factor=.*\nmin\.insync\.replicas=.*/m, SINGLE_NODE_CONFIGS);
}

export class SecuredNodes implements AsyncDisposable {
  private readonly nodes: RunningProgram[] = [];

  private constructor(
    readonly reader: GuideReader,
    private readonly logDirectory: string,
    private readonly size: 1 | 3,
  ) {}

  /** Creates the certificates and `admin.properties`. */
  static async create(logDirectory: string, size: 1 | 3 = 3): Promise<SecuredNodes> {
    const reader = await GuideReader.create();
    await reader.follow(await guideBlocks(SECTION, "1. Create certificates"));
    const [admin] = await guideBlocks(SECTION, "3. Verify");
    await reader.follow([size === 1 ? forSingleNode(admin) : admin]);
    return new SecuredNodes(reader, logDirectory, size);
  }

  path(name: string): string {
    return this.reader.directory.join(name);
  }

  get bootstrap(): string {
    return /^bootstrap\.servers=(.*)$/m.exec(
      Deno.readTextFileSync(this.path("admin.properties")),
    )![1];
  }

  async startKafka(overrides = ""): Promise<void> {
    const clusterId = randomUuid(systemRandom);
    const configs = await this.writeConfigs(KAFKA_CONFIGS + overrides);
    for (const config of configs) {
      await formatStorage(config, clusterId, [
        "--add-scram=SCRAM-SHA-512=[name=admin,password=change-me]",
      ]);
    }
    await Promise.all(
      configs.map((config, i) =>
        this.start(
          `kafka-${i + 1}`,
          [...javaCommand(KAFKA_HEAP_MIB, "info"), KAFKA_MAIN, config],
          KAFKA_READY,
        )
      ),
    );
  }

  async startTakhin(): Promise<void> {
    const environment = { TAKHIN_INITIAL_USERS: "admin:change-me" };
    await Promise.all((await this.writeConfigs(TAKHIN_CONFIGS)).map((config, i) => {
      const [command, { env }] = takhinInvocation(["start", "--config", config], { environment });
      return this.start(`takhin-${i + 1}`, command, new RegExp(TAKHIN_READY), env);
    }));
  }

  private async writeConfigs(extra: string): Promise<string[]> {
    const [block] = await guideBlocks(SECTION, "2. Start the nodes");
    const file = this.size === 1 ? forSingleNode(block) : block;
    const ids = NODE_IDS.slice(0, this.size);
    // Kafka's storage tool runs in another directory, so the log directory must be absolute.
    const common = file.replace("log.dirs=", `log.dirs=${this.path("")}`) + extra;
    for (const id of ids) await this.reader.follow([forMachine(common, id)], id);
    return ids.map((id) => this.path(`server-${id}.properties`));
  }

  private async start(name: string, command: string[], ready: RegExp, env = {}): Promise<void> {
    const logPath = `${this.logDirectory}/${name}.log`;
    const node = new RunningProgram(name, command, { cwd: this.path(""), env, logPath });
    this.nodes.push(node);
    await node.waitForLine(ready, START_TIMEOUT_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    await this.reader[Symbol.asyncDispose]();
  }
}

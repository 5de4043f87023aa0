/** Starts the oldest supported release of Apache Kafka, which needs ZooKeeper. */
import { KAFKA_MAIN, releaseJavaCommand } from "../support/processes/kafka.ts";
import { writeProperties } from "../support/processes/node_site.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { RunningProgram } from "../support/processes/running_program.ts";

export const ZOOKEEPER_RELEASE = "2.8.2";
const HEAP_MIB = 512;

type Configs = Readonly<Record<string, string>>;

export class ZooKeeperSite {
  private readonly port = freePort();

  constructor(private readonly directory: string) {}

  startZooKeeper(): Promise<RunningProgram> {
    return this.start("zookeeper", "org.apache.zookeeper.server.ZooKeeperServerMain", {
      "dataDir": `${this.directory}/zookeeper`,
      "clientPortAddress": HOST,
      "clientPort": String(this.port),
      "admin.enableServer": "false",
    }, /binding to port/);
  }

  startBroker(id: number, address: string, configs: Configs): Promise<RunningProgram> {
    return this.start(`broker-${id}`, KAFKA_MAIN, {
      ...configs,
      "broker.id": String(id),
      "listeners": `PLAINTEXT://${address}`,
      "log.dirs": `${this.directory}/broker-${id}`,
      "zookeeper.connect": `${HOST}:${this.port}`,
    }, /KafkaServer id=\d+\] started/);
  }

  private start(name: string, main: string, configs: Configs, ready: RegExp) {
    const config = writeProperties(`${this.directory}/${name}.properties`, configs);
    const command = [...releaseJavaCommand(ZOOKEEPER_RELEASE, HEAP_MIB, "info"), main, config];
    return new RunningProgram(name, command, { logPath: `${config}.log` }).ready(ready);
  }
}

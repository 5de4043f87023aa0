/** An application on the Kubernetes node that produces numbered records with kcat, with TLS and SASL. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { shellWord } from "../../lib/text/printable.ts";
import type { Guest } from "../guest/guest.ts";
import { POD_DOMAIN, USERS } from "./secrets.ts";

export const TOPIC = "orders";

/** The guest's copy of the cluster's CA. */
export const CA_FILE = "/root/ca.crt";

const COUNT_ACKNOWLEDGED = "grep -c 'Message delivered' producer.log";

/** Returns the guest's command for a user. */
export function kcat(user: keyof typeof USERS, bootstrap = `${POD_DOMAIN}:9092`): string {
  return `kcat -b ${bootstrap} -m 120 -X security.protocol=SASL_SSL -X ssl.ca.location=${CA_FILE} ` +
    `-X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=${user} -X sasl.password=${
      shellWord(USERS[user])
    }`;
}

export class Producer {
  constructor(private readonly guest: Guest) {}

  /** It writes one record per second, and retries without a timeout. */
  async start(): Promise<void> {
    // kcat reads its input in blocks, so small records would reach the cluster in rare bursts.
    const script = `
      exec 3<> <(:)
      {
        for ((count = 0; ; count++)); do
          [ ! -e stop ] || break
          printf '%d%1024s\\n' $count .
          read -t 1 -u 3
        done
        echo $count >count
      } | ${
      kcat("app")
    } -P -t ${TOPIC} -E -vv -X enable.idempotence=true -X message.timeout.ms=0 2>producer.log
      echo $? >exit-code`;
    await this.guest.shell(`
      printf %s ${shellWord(script)} >producer.sh
      systemd-run --unit=producer --same-dir bash producer.sh`);
  }

  async countAcknowledged(): Promise<number> {
    return Number((await this.guest.attempt(COUNT_ACKNOWLEDGED)).stdout);
  }

  async waitForProgress(): Promise<void> {
    await this.guest.waitFor(`[ $(${COUNT_ACKNOWLEDGED}) -gt ${await this.countAcknowledged()} ]`);
  }

  /** Stops producing and returns the number of records. Throws unless all were acknowledged. */
  async finish(): Promise<number> {
    await this.guest.shell("touch stop");
    await this.guest.waitFor("test -s exit-code");
    const [exitCode, count] = (await this.guest.shell("cat exit-code count")).split("\n", 2);
    assertEquals([exitCode, await this.countAcknowledged()], ["0", Number(count)]);
    return Number(count);
  }

  /** Returns the numbers of all records in the topic, in ascending order. */
  async consume(): Promise<number[]> {
    const lines = await this.guest.shell(`${kcat("app")} -C -t ${TOPIC} -eq | cut -d ' ' -f 1`);
    return lines.trim().split("\n").map(Number).sort((a, b) => a - b);
  }
}

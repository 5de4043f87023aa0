/** Runs `RotationLoad.java`: a SCRAM producer, a Kerberos consumer, and new clients on request. */
import { javaCommand } from "../../support/processes/kafka.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { REALM } from "../kerberos_realm.ts";
import type { DrillCluster } from "./cluster.ts";

export const TOPIC = "numbers";
export const CLIENT_PRINCIPAL = "alice";

const HEAP_MIB = 128;
const OAUTH = "org.apache.kafka.common.security.oauthbearer";

export class Load implements AsyncDisposable {
  private readonly program: RunningProgram;

  /** The clients trust `clients.crt`, and read their OAuth token from the file `token`. */
  constructor(cluster: DrillCluster) {
    const { realm } = cluster;
    const tokenUrl = `file:${cluster.path("token")}`;
    const scram = Deno.readTextFileSync(cluster.path("admin.properties"))
      .replace("ca.crt", "clients.crt");
    const keytab = realm.keytabOf(CLIENT_PRINCIPAL);
    const kerberos = `${scram}sasl.mechanism=GSSAPI
sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required serviceName=kafka \
  useKeyTab=true keyTab="${keytab}" principal="${CLIENT_PRINCIPAL}@${REALM}"`;
    cluster.write({
      scram,
      kerberos: `${kerberos};`,
      // Clients with equal JAAS entries share their tickets, but new clients must get new ones.
      consumer: `${kerberos} debug=false;`,
      oauth: `${scram}sasl.mechanism=OAUTHBEARER
sasl.jaas.config=${OAUTH}.OAuthBearerLoginModule required;
sasl.login.callback.handler.class=${OAUTH}.OAuthBearerLoginCallbackHandler
sasl.oauthbearer.token.endpoint.url=${tokenUrl}`,
    });
    this.program = new RunningProgram("the Java clients", [
      ...javaCommand(HEAP_MIB, "error"),
      `-Djava.security.krb5.conf=${realm.config}`,
      `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl}`,
      ...["RotationLoad", TOPIC, "scram", "consumer"],
    ], { cwd: cluster.path("."), stdin: "piped" });
  }

  /** Requires that every broker accepts a new client of each mechanism, and that the load progresses. */
  async verify(): Promise<void> {
    await this.send("connect scram kerberos oauth");
  }

  /** Requires that a new consumer reads all acknowledged records, and returns their number. */
  finish(): Promise<number> {
    return this.send("finish");
  }

  private async send(command: string): Promise<number> {
    await this.program.write(`${command}\n`);
    return Number((await this.program.waitForLine(/^done /)).split(" ")[1]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.program.kill();
  }
}

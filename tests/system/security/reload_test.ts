/** SIGHUP: a node takes over keys and logins whose files have changed, and goes on. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { readTestText } from "../../../lib/testing/testdata.ts";
import { logInAt } from "../../../security/sasl/client_login.ts";
import { WireClient } from "../../support/wire_client.ts";
import { NodeProcess } from "../../support/node_process.ts";
import { TemporaryFolder } from "../../support/temporary_directory.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule";

const jaasFile = (user: string) => `KafkaServer { ${PLAIN} required user_${user}="pw"; };`;

Deno.test({
  name: "SIGHUP has a node read its keys and its JAAS file again",
  ignore: Deno.build.os === "windows",
  async fn() {
    await using folder = await TemporaryFolder.make();
    const [keys, jaas] = [folder.join("server.pem"), folder.join("jaas.conf")];
    await Deno.writeTextFile(keys, await readTestText("tls/server.pem"));
    await Deno.writeTextFile(jaas, jaasFile("alice"));
    await using node = await NodeProcess.launch({
      dataFolder: folder.join("data"),
      settings: {
        "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
        "inter.broker.listener.name": "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "java.security.auth.login.config": jaas,
        "takhin.http.address": "https://127.0.0.1:0",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": keys,
      },
    });
    await node.logged("takhin is ready");
    const logIn = async (user: string) => {
      using client = await WireClient.connect(node.port);
      return await logInAt(client, { mechanism: "PLAIN", user, password: "pw" }, systemRandom);
    };
    assertEquals(await logIn("alice"), 0);
    await Deno.writeTextFile(jaas, jaasFile("bob"));
    await Deno.writeTextFile(keys, await readTestText("tls/server2.pem"));
    Deno.kill(node.pid, "SIGHUP");
    await node.logged("new TLS keys are in use", { listener: "HTTP" });
    assertEquals(await logIn("bob"), 0);
  },
});

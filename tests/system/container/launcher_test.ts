/** The image's entry point, with the settings and commands of Kafka's images. */
import { assertEquals, assertMatch, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { imageEnvironment, LocalImage } from "./image.ts";

const CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ";

Deno.test("container: a node, its tools and `config show` all follow Kafka's variables", async () => {
  await using image = await LocalImage.create(["entrypoint", "takhin", "kafka-topics.sh"]);
  const dataDirectory = image.directory.join("data");
  const environment = {
    CLUSTER_ID,
    KAFKA_NODE_ID: "7",
    KAFKA_CFG_NUM_PARTITIONS: "4",
    KAFKA_LISTENERS: "PLAINTEXT://127.0.0.1:0",
    KAFKA_LOG_DIRS: dataDirectory,
    KAFKA_AUTHORIZER_CLASS_NAME: "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    KAFKA_SUPER_USERS: "User:ANONYMOUS",
  };
  await using node = await NodeProcess.start({
    dataDirectory,
    settings: { "listeners": null, "log.dirs": null },
    environment: { ...imageEnvironment(), ...environment },
  });
  await node.logged("takhin is ready", { nodeId: 7, clusterId: CLUSTER_ID });

  const script = `kafka-topics.sh --bootstrap-server ${node.address} --create --topic orders`;
  const [created, shown, onHost] = await Promise.all([
    image.run(["entrypoint", "sh", "-c", script], environment),
    image.run(["entrypoint", "config", "show", "--given"], environment),
    image.run(["takhin", "config", "check"], { ...environment, TAKHIN_CONTAINER: "false" }),
  ]);
  assertEquals(created, { code: 0, stdout: "Created topic orders.\n", stderr: "" });
  assertEquals((await node.withClient((client) => client.topic("orders"))).partitions.length, 4);
  assertMatch(shown.stdout, /^num\.partitions +KAFKA_CFG_NUM_PARTITIONS +4$/m);
  assertEquals(onHost.code, 2);
  assertStringIncludes(onHost.stderr, "Takhin does not read KAFKA_ variables");
});

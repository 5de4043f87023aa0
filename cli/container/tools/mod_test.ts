import { ClusterClient, ConnectionError } from "../../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { type Run, runWith } from "../../testing/run.ts";
import { main, REPLACEMENTS, TOOLS } from "./mod.ts";
import { waitForBrokers } from "./wait.ts";

const tool = (line: string): Promise<Run> => runWith({ main }, "--kafka-tool", ...line.split(" "));

Deno.test("Kafka tools: health checks and init scripts get Kafka's output and exit codes", async () => {
  await using node = await TestBroker.start({ "cluster.id": "q1Sh-9_ISia_zwGINzRvyQ" });
  const create = "kafka-topics --create --topic orders --partitions 2 --config retention.ms=5";
  const addUser = "kafka-configs --alter --entity-type users --entity-name ann --add-config";
  const cases: [line: string, code: number, output: RegExp][] = [
    [`${create} --replication-factor 1`, 0, /^Created topic orders\.\n$/],
    [`${create} --if-not-exists`, 0, /^$/],
    [create, 1, /TOPIC_ALREADY_EXISTS/],
    ["kafka-topics --create --topic wide --replication-factor 3", 1, /INVALID_REPLICATION_FACTOR/],
    ["kafka-topics --create --topic=audit", 0, /^Created topic audit\.\n$/],
    ["kafka-topics --list", 0, /^audit\norders\n$/],
    ["kafka-topics --list --topic ord.*,aud", 0, /^orders\n$/],
    [
      "kafka-topics --describe --topic orders",
      0,
      /^Topic: orders\t.*PartitionCount: 2\tReplicationFactor: 1\tConfigs: retention\.ms=5\n\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\n/,
    ],
    ["kafka-topics --describe --topic missing", 1, /'missing' does not exist/],
    ["kafka-topics --describe --topic missing --if-exists", 0, /^$/],
    ["kafka-topics --list --create", 2, /exactly one of/],
    ["kafka-topics --delete --topic orders", 2, /use `takhin topic delete`/],
    ["kafka-topics --list --zookeeper z:2181", 2, /use --bootstrap-server/],
    ["kafka-topics --describe --under-replicated-partitions", 0, /^$/],
    ["kafka-topics --describe --unavailable-partitions --under-min-isr-partitions", 0, /^$/],
    ["kafka-topics --describe --at-min-isr-partitions -topic audit", 0, /^\tTopic: audit\t.*\n$/],
    ["kafka-topics --create --topic a --topic b", 0, /^Created topic a\.\nCreated topic b\.\n$/],
    ["kafka-topics --list --topic a --topic b", 0, /^a\nb\n$/],
    ["kafka-topics --describe --topic missing --topic a", 1, /'missing' does not exist/],
    ["kafka-topics --list --partitions 3", 2, /--partitions does not apply to --list/],
    ["kafka-topics --describe --config a=b", 2, /--config does not apply/],
    ["kafka-topics --list --under-replicated-partitions", 2, /does not apply/],
    ["kafka-console-producer --topic a --broker-list localhost:1", 2, /only one of/],
    ["kafka-metadata-quorum describe --status", 0, /^ClusterId: +q1Sh.*\nLeaderId: +1\n/],
    ["kafka-metadata-quorum describe --replication", 0, /^NodeId\t.*\n1\t.*\tLeader\n$/],
    ["kafka-metadata-quorum describe", 2, /--status/],
    [`${addUser} SCRAM-SHA-512=[password=secret]`, 0, /^Completed updating config for user ann/],
    [`${addUser} SCRAM-SHA-512=[password=secret,salt=a]`, 2, /expected SCRAM/],
    [`${addUser} SCRAM-SHA-512=[password=secret] --zookeeper other:2181`, 2, /--bootstrap-server/],
    ["kafka-broker-api-versions", 0, /\(id: 1 rack: null\) -> \(\n\tProduce\(0\): \d+ to \d+,\n/],
    ["kafka-cluster cluster-id", 0, /^Cluster ID: q1Sh-9_ISia_zwGINzRvyQ\n$/],
    ["cub kafka-ready 1 10", 0, /^$/],
    ["cub kafka-ready 2 0", 1, /only 1 of 2 brokers/],
    ["cub kafka-ready -c /missing.properties 1 10", 2, /cannot read \/missing\.properties/],
    ["kafka-console-producer --topic a --property parse.headers=true", 2, /not supported/],
    ["kafka-console-producer --topic a --property key.separator=:", 2, /requires parse\.key/],
    ["kafka-console-producer --topic a --producer.config /missing", 2, /cannot read \/missing/],
    ["kafka-console-consumer --topic orders", 2, /use `takhin consume`/],
  ];
  for (const [line, expectedCode, output] of cases) {
    const { code, out, err } = await tool(`${line} --bootstrap-server 127.0.0.1:${node.port}`);
    assertEquals(code, expectedCode, `${line}: ${err}`);
    assertMatch(out + err, output);
  }
});

Deno.test("Kafka tools: they wait for a broker that refuses connections at first", async () => {
  await using node = await TestBroker.start();
  using client = new ClusterClient({ bootstrapServers: `127.0.0.1:${node.port}` });
  let refusals = 2;
  const metadata = client.metadata.bind(client);
  client.metadata = (names) =>
    refusals-- > 0 ? Promise.reject(new ConnectionError("refused")) : metadata(names);
  assertEquals((await waitForBrokers(client)).brokers.length, 1);
});

Deno.test("Kafka tools: the image links exactly the names that have an implementation or a hint", () => {
  const script = Deno.readTextFileSync(
    new URL("../../../deploy/container/install.sh", import.meta.url),
  );
  const linked = /for tool in ([^;]*);/.exec(script)![1].match(/[\w-]+/g)!;
  assertEquals(
    linked.map((name) => `kafka-${name}`).sort(),
    [...TOOLS.flatMap(({ name }) => name.match(/^kafka-\S+/) ?? []), ...Object.keys(REPLACEMENTS)]
      .sort(),
  );
});

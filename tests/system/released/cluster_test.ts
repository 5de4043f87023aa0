/**
 * The data directory of `start --nodes 3` from an earlier release still opens. It has an encrypted
 * topic, a user, ACLs, an API key, committed offsets and schemas. Its keys protect nothing else.
 */
import { createHash } from "node:crypto";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { DescribeAcls } from "../../../protocol/messages/29_describe_acls.ts";
import { DescribeUserScramCredentials } from "../../../protocol/messages/50_describe_user_scram_credentials.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { ANONYMOUS } from "../../../security/principal.ts";
import type { Broker } from "../../../server/broker.ts";
import { planCluster } from "../../../server/local_cluster/cluster_plan.ts";
import { startNode } from "../../../server/start_node.ts";
import { unpackArchive } from "../../support/data_directory.ts";
import { MemoryNetwork } from "../../support/memory_network.ts";
import { readPartition } from "../../support/records.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const NODES = 3;

/** The archive's `expected.json`, which the release wrote from what it read back. */
interface Expected {
  readonly apiKey: string;
  readonly state: {
    /** By topic, the SHA-256 of the sorted lines of `kcat -f '%p %o %T %k %s\n'`. */
    readonly records: Readonly<Record<string, string>>;
    readonly users: readonly { name: string; mechanisms: string[] }[];
    readonly acls: readonly Readonly<Record<string, string>>[];
    readonly offsets: [partition: number, offset: string][];
    readonly schemas: readonly { subject: string; version: number }[];
    readonly level: unknown;
  };
}

/** The network is in memory, because the metadata log stores the voters' ports, which may be in use. */
async function startNodes(directory: TemporaryDirectory, stack: AsyncDisposableStack) {
  const config = {
    "log.dirs": directory.join("c"),
    "log.cleaner.enable": "false",
    "log.retention.ms": "-1",
    "takhin.encryption.keys.file": directory.join("c.keys"),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  };
  const plan = planCluster(config, NODES, { files: systemFiles, random: systemRandom });
  stack.use(plan.reserved);
  const network = new MemoryNetwork();
  const starts = plan.nodes.map(async ({ configs }) => {
    const node = await startNode({
      config: {
        ...configs,
        "takhin.http.address": "127.0.0.1:0",
        "takhin.registry.address": "",
        "takhin.proxy.address": "",
      },
      listen: network.listen,
      connect: network.dial,
    });
    return stack.use(node);
  });
  return await Promise.all(starts);
}

async function digestOf(client: ClusterClient, topic: string): Promise<string> {
  const lines: string[] = [];
  for (const { partitionIndex } of (await client.topic(topic)).partitions) {
    const records = await client.withRetries(() => readPartition(client, topic, partitionIndex, 0));
    for (const { partition, offset, timestamp, key, value } of records) {
      lines.push(`${partition} ${offset} ${timestamp} ${atob(key ?? "")} ${atob(value ?? "")}`);
    }
  }
  return createHash("sha256").update(`${lines.sort().join("\n")}\n`, "latin1").digest("hex");
}

async function usersOf(client: ClusterClient): Promise<Expected["state"]["users"]> {
  const { errorCode, results } = await client.request(DescribeUserScramCredentials, {
    users: null,
  });
  requireNoError(errorCode);
  const names = ["UNKNOWN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
  return results.map(({ user, credentialInfos }) => ({
    name: user,
    mechanisms: credentialInfos.map(({ mechanism }) => names[mechanism]).sort(),
  }));
}

/** The ACLs of the kind that the release created, in the form of `acl list --json`. */
async function prefixedTopicAclsOf(client: ClusterClient): Promise<Expected["state"]["acls"]> {
  const { errorCode, resources } = await client.request(DescribeAcls, {
    resourceTypeFilter: ResourceType.TOPIC,
    resourceNameFilter: null,
    patternTypeFilter: PatternType.PREFIXED,
    principalFilter: null,
    hostFilter: null,
    operation: AclOperation.ANY,
    permissionType: PermissionType.ALLOW,
  });
  requireNoError(errorCode);
  return resources.flatMap(({ resourceName, acls }) =>
    acls.toSorted((a, b) => a.operation - b.operation).map(({ principal, operation, host }) => ({
      principal,
      permission: "allow",
      operation: Object.entries(AclOperation).find(([, code]) => code === operation)![0]
        .toLowerCase(),
      resource: "Topic",
      name: `${resourceName}...`,
      host,
    }))
  );
}

async function get(node: Broker, path: string, apiKey: string) {
  const headers = { authorization: `Bearer ${apiKey}` };
  const response = await fetch(node.httpUrl + path, { headers });
  return { status: response.status, body: await response.json() };
}

async function assertClusterIsIntact(release: string): Promise<void> {
  await using directory = await TemporaryDirectory.create();
  await unpackArchive(`released/${release}/cluster.tar.gz`, directory);
  await Deno.chmod(directory.join("c.keys"), 0o600);
  const { apiKey, state }: Expected = JSON.parse(
    await Deno.readTextFile(directory.join("expected.json")),
  );
  await using stack = new AsyncDisposableStack();
  const [node] = await startNodes(directory, stack);
  const caller = { role: "admin", host: "127.0.0.1", port: 1, clientId: "test" } as const;
  using client = node.serviceHost.clientOf({ ...caller, principal: ANONYMOUS });

  await waitUntil(async () => {
    const { topics } = await client.metadata(null);
    return topics.every(({ partitions }) =>
      partitions.every(({ isrNodes }) => isrNodes.length === NODES)
    );
  }, "every partition to have a full ISR");
  for (const [topic, digest] of Object.entries(state.records)) {
    assertEquals(await digestOf(client, topic), digest, topic);
  }
  assertEquals(await usersOf(client), state.users);
  assertEquals(await prefixedTopicAclsOf(client), state.acls);
  const offsets = [...(await committedOffsets(client, "billing")).values()];
  assertEquals(
    offsets.map(({ partition, offset }) => [partition, `${offset}`]).sort(),
    state.offsets,
  );

  for (const schema of state.schemas) {
    const path = `/registry/subjects/${schema.subject}/versions/${schema.version}`;
    // Release 1db13c1 omitted the type of Avro schemas.
    const body = { schemaType: "AVRO", ...schema };
    assertEquals(await get(node, path, apiKey), { status: 200, body });
  }
  const configPath = "/registry/config/orders-value";
  assertEquals(await get(node, configPath, apiKey), { status: 200, body: state.level });
  const wrongKey = `${apiKey.slice(0, -1)}${apiKey.endsWith("0") ? 1 : 0}`;
  assertEquals((await get(node, configPath, wrongKey)).status, 401);
}

for (const release of ["1db13c1", "260a153", "a9bd99b", "bfe3d68", "70da33e", "e2230da"]) {
  Deno.test(`release ${release}: its three-node cluster starts with all its data`, async () => {
    await assertClusterIsIntact(release);
  });
}

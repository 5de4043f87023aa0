/** The sink with SigV4, with vended credentials, and with the catalog of SeaweedFS. */
import { createTopicIfMissing } from "../../../../client/admin/create_topic.ts";
import { RestCatalog } from "../../../../connect/connectors/iceberg/rest_catalog.ts";
import { systemClock } from "../../../../lib/async/clock.ts";
import { produceValues } from "../../../support/client/topic_contents.ts";
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { TableReader } from "../../../support/connect/iceberg/readers.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { type Report, requireSame, requireTrue } from "../../report.ts";
import { OperatedNode, PARTITIONS } from "../operated_node.ts";
import { startSeaweedFs } from "./seaweedfs.ts";
import { checkSignatures } from "./signatures.ts";
import { VendingCatalog } from "./vending_catalog.ts";

const COMMITS = 45;

const prefixed = (properties: Readonly<Record<string, string>>): ConnectorConfig =>
  Object.fromEntries(
    Object.entries(properties).map(([key, value]) => [`iceberg.catalog.${key}`, value]),
  );

/** Writes one row per commit to the tables `NAME.t` and `NAME.t2`, and adds a column halfway. */
async function write(
  node: OperatedNode,
  name: string,
  catalog: ConnectorConfig,
  warning?: string,
): Promise<string[]> {
  const tables = [`${name}.t`, `${name}.t2`];
  using client = node.process.client();
  await createTopicIfMissing(client, name, { partitions: PARTITIONS.length });
  await node.api.put(name, {
    ...catalog,
    "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
    "topics": name,
    "iceberg.tables": tables.join(),
    "iceberg.tables.auto-create-enabled": "true",
    "iceberg.tables.evolve-schema-enabled": "true",
    "iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "3000",
    "iceberg.control.commit.interval-ms": "0",
    "value.converter": "JsonConverter",
  });
  for (let id = 0; id < COMMITS; id++) {
    const fields = (id < COMMITS / 2 ? ["id"] : ["id", "added"]).map((field) => ({
      field,
      type: "int32",
      optional: true,
    }));
    await produceValues(client, name, [
      JSON.stringify({ schema: { type: "struct", fields }, payload: { id } }),
    ]);
    await node.waitUntilDrained(name, name);
  }
  if (warning !== undefined) await node.resolve(name, warning, tables);
  await node.waitUntilHealthy(name);
  const failure = node.process.log.find((line) =>
    line.message === "failed to maintain table" && line.connector === name
  );
  requireTrue(failure === undefined, JSON.stringify(failure));
  await node.api.delete(name);
  return tables;
}

/** Requires each row once, merged data files and expired snapshots. */
async function verify(
  reader: TableReader,
  config: ConnectorConfig,
  tables: readonly string[],
): Promise<string> {
  const catalog = new RestCatalog(config, systemClock);
  const details: string[] = [];
  for (const table of tables) {
    const ids = (await reader.select({ table }, ["id", "added"])).map(({ id }) => Number(id));
    requireSame(ids.sort((a, b) => a - b).join(), [...Array(COMMITS).keys()].join(), table);
    const { snapshots, refs } = (await catalog.loadTable(table, "all"))!;
    const head = snapshots.find((each) => each["snapshot-id"] === refs.main!["snapshot-id"])!;
    const files = Number(head.summary!["total-data-files"]);
    details.push(`${snapshots.length} snapshots and ${files} data files`);
    requireTrue(snapshots.length < COMMITS && files < COMMITS, `${table} has ${details.at(-1)}`);
  }
  return details.join("; ");
}

async function checkVending(node: OperatedNode, lake: Lakehouse): Promise<string> {
  await using proxy = new VendingCatalog(lake.catalogUrl, lake.s3);
  const config = prefixed({
    "uri": proxy.url,
    "header.X-Iceberg-Access-Delegation": "vended-credentials",
  });
  const tables = await write(node, "vended", config);
  const log = JSON.stringify(node.process.log);
  requireTrue(!proxy.secrets.some((secret) => log.includes(secret)), "the log has a secret");
  return await verify(await lake.reader("DuckDB"), config, tables);
}

async function checkSeaweedFs(node: OperatedNode): Promise<string> {
  await using directory = await TemporaryDirectory.create();
  await using server = await startSeaweedFs(directory);
  const { catalog } = server;
  const tables = await write(node, "seaweed", prefixed(catalog), "metadata_not_deleted");
  const keys = {
    "rest.access-key-id": catalog["s3.access-key-id"],
    "rest.secret-access-key": catalog["s3.secret-access-key"],
  };
  await using spark = await TableReader.start("Spark", {
    catalog: {
      ...catalog,
      ...keys,
      "rest.signing-region": catalog["client.region"],
      "io-impl": "org.apache.iceberg.aws.s3.S3FileIO",
      "s3.path-style-access": "true",
    },
    attaches: true,
    directory: directory.path,
    env: { AWS_EC2_METADATA_DISABLED: "true" },
  });
  return await verify(spark, prefixed(catalog), tables);
}

export async function checkCatalogs(report: Report, lake: Lakehouse): Promise<void> {
  await report.check(
    "SigV4 signatures equal those of the AWS SDK",
    () => checkSignatures(report.seed),
  );
  if (report.isSmall) return report.notRun("vended credentials, SeaweedFS");
  await using node = await OperatedNode.start();
  await report.check(
    "two tables are written and maintained with their vended credentials",
    () => checkVending(node, lake),
  );
  await report.check("SeaweedFS's tables are written and maintained", () => checkSeaweedFs(node));
}

/** Sends a dataset through a topic and a sink. */
import type { ClusterClient } from "../../../../client/cluster.ts";
import { joinPath } from "../../../../lib/fs/files.ts";
import { S3Store } from "../../../../lib/object_store/s3/s3_store.ts";
import { eventually } from "../../../../lib/testing/wait.ts";
import type { ConnectApi, ConnectorConfig } from "../../../support/connect/connect_api.ts";
import { committedRecords, waitForValues } from "../../../support/connect/connect_node.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import type { Source } from "../../../support/connect/iceberg/readers.ts";
import { addTopic, produceRecords } from "../../../support/topics.ts";
import { emptyDirectory } from "../../paths.ts";
import { requireSame, requireTrue } from "../../report.ts";
import type { Dataset } from "./rows.ts";

export interface Setup {
  readonly lakehouse: Lakehouse;
  readonly client: ClusterClient;
  readonly api: ConnectApi;
  readonly directory: string;
}

const NAMESPACE = "types";

async function checkDeadLetters(
  client: ClusterClient,
  topic: string,
  { deadLetters }: Dataset,
): Promise<void> {
  const values = await waitForValues(client, topic, deadLetters.length);
  const errors = (await committedRecords(client, topic)).map(({ headers }) => {
    const texts = headers.map((header) => header.map((bytes) => new TextDecoder().decode(bytes!)));
    return texts.find(([name]) => name === "__connect.errors.exception.message")![1];
  });
  requireTrue(values.length === deadLetters.length, `too many dead letters: ${errors.at(-1)}`);
  deadLetters.forEach(({ field, record }, i) => {
    requireTrue(errors[i].includes(`"${field}`), `the error does not name ${field}: ${errors[i]}`);
    requireSame(values[i]!, record, `dead letter ${i}`);
  });
}

/** Produces each batch once the previous one is stored. */
async function runSink(
  { client, api }: Setup,
  name: string,
  dataset: Dataset,
  config: ConnectorConfig,
  countRows: () => Promise<number>,
): Promise<void> {
  await addTopic(client, name);
  await api.put(name, {
    topics: name,
    "key.converter": "StringConverter",
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": String(!dataset.isSchemaless),
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": `${name}.dead`,
    "errors.deadletterqueue.context.headers.enable": "true",
    ...config,
  });
  await using _connector = { [Symbol.asyncDispose]: () => api.delete(name) };
  let total = 0;
  for (const { records, rowCount } of dataset.batches) {
    await produceRecords(
      client,
      name,
      records.map((text) => ({ value: new TextEncoder().encode(text), timestamp: Date.now() })),
    );
    total += rowCount;
    await eventually(`${name} has stored ${total} rows`, async (observe) => {
      const task = await api.waitForTask(name, "RUNNING");
      const count = await countRows();
      observe(`${count} rows, ${JSON.stringify(task)}`);
      return count >= total || undefined;
    });
  }
  await checkDeadLetters(client, `${name}.dead`, dataset);
}

/** Downloads the files, because Spark would need Hadoop's S3 client for them. */
export async function writeParquet(setup: Setup, dataset: Dataset, codec: string): Promise<Source> {
  const { s3 } = setup.lakehouse;
  const name = `${dataset.name}.${codec}`;
  const [{ rowCount }] = dataset.batches;
  const location = { ...s3, prefix: `topics/${name}/partition=0/`, region: null };
  const store = new S3Store(location, { env: (name) => s3.env[name] });
  using _store = { [Symbol.dispose]: () => store.close() };
  const listKeys = async () => (await store.list("")).objects.map(({ key }) => key);
  const config = {
    "connector.class": "io.confluent.connect.s3.S3SinkConnector",
    "format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat",
    "parquet.codec": codec,
    "flush.size": String(rowCount),
    "store.url": s3.endpoint,
    "s3.bucket.name": s3.bucket,
    "s3.region": s3.env.AWS_REGION,
    "aws.access.key.id": s3.accessKeyId,
    "aws.secret.access.key": s3.secretAccessKey,
  };
  await runSink(setup, name, dataset, config, async () => (await listKeys()).length * rowCount);
  const directory = await emptyDirectory(joinPath(setup.directory, name));
  for (const key of await listKeys()) {
    await Deno.writeFile(joinPath(directory, key), (await store.get(key))!.bytes);
  }
  if (dataset.isLarge) {
    const duckDb = await setup.lakehouse.reader("DuckDB");
    const [file] = await duckDb.sql(
      `SELECT num_row_groups FROM parquet_file_metadata('${directory}/*')`,
    );
    requireTrue(Number(file.num_row_groups) > 1, "the large file has only one row group");
  }
  return { directory };
}

async function countTableRows({ catalogUrl }: Lakehouse, name: string): Promise<number> {
  const response = await fetch(`${catalogUrl}/v1/namespaces/${NAMESPACE}/tables/${name}`);
  const text = await response.text();
  if (response.status === 404) return 0;
  requireTrue(response.ok, text);
  const snapshots: { summary: Record<string, string> }[] = JSON.parse(text).metadata.snapshots;
  return snapshots.reduce((sum, { summary }) => sum + Number(summary["added-records"] ?? 0), 0);
}

export async function writeIceberg(setup: Setup, dataset: Dataset): Promise<Source> {
  const { lakehouse } = setup;
  const { name, createTable, earlierFields, isLarge } = dataset;
  const table = `${NAMESPACE}.${name}`;
  await createTable?.(lakehouse, table);
  const config = {
    ...lakehouse.sinkConfig,
    "iceberg.tables": table,
    "iceberg.tables.auto-create-enabled": String(createTable === undefined),
    "iceberg.tables.evolve-schema-enabled": String(earlierFields !== undefined),
    "iceberg.control.commit.interval-ms": isLarge ? "2000" : "100",
  };
  await runSink(setup, name, dataset, config, () => countTableRows(lakehouse, name));
  return { table };
}

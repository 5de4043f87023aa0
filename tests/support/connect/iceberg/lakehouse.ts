/** Runs MinIO, Apache Iceberg's REST catalog and the readers. Needs `deno task compat --install`. */
import { freePort } from "../../processes/ports.ts";
import { RunningProgram } from "../../processes/running_program.ts";
import { PROJECT } from "../../processes/spawn.ts";
import { type S3Server, startS3Server } from "../../s3_server.ts";
import { TemporaryDirectory } from "../../temporary_directory.ts";
import type { ConnectorConfig } from "../connect_api.ts";
import { type ReaderName, TableReader } from "./readers.ts";

const CLASSES = `${PROJECT}.cache/compat/iceberg-catalog`;
const JAVA = ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
const FILE_IO = { "io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.path-style-access": "true" };

function s3Properties(s3: S3Server): Record<string, string> {
  return {
    "s3.endpoint": s3.endpoint,
    "s3.access-key-id": s3.accessKeyId,
    "s3.secret-access-key": s3.secretAccessKey,
    "client.region": s3.env.AWS_REGION,
  };
}

function startCatalog(s3: S3Server, database: string, port: number): RunningProgram {
  const properties = Object.entries({
    uri: `jdbc:sqlite:${database}?synchronous=off`,
    // SQLite fails concurrent writes.
    clients: "1",
    "jdbc.schema-version": "V1",
    warehouse: `s3://${s3.bucket}/warehouse`,
    ...FILE_IO,
    ...s3Properties(s3),
  }).map(([key, value]) => `${key}=${value}`);
  const command = [
    ...JAVA,
    "-cp",
    `${CLASSES}:${CLASSES}/*`,
    "RestCatalog",
    `${port}`,
    ...properties,
  ];
  return new RunningProgram("the catalog", command, { env: s3.env });
}

/** The benchmark runner exits on a signal without unwinding. */
function stopOnExit(resources: AsyncDisposableStack, stop: () => void): void {
  addEventListener("unload", stop);
  resources.defer(() => removeEventListener("unload", stop));
}

export class Lakehouse implements AsyncDisposable {
  private readonly readers = new Map<ReaderName, Promise<TableReader>>();

  private constructor(
    readonly s3: S3Server,
    readonly catalogUrl: string,
    private readonly directory: TemporaryDirectory,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** `parent` is the directory for the temporary files. */
  static async start(parent?: string): Promise<Lakehouse> {
    await using resources = new AsyncDisposableStack();
    const directory = resources.use(await TemporaryDirectory.create(parent));
    const s3 = resources.use(await startS3Server({ parent }));
    stopOnExit(resources, () => s3.close());
    const port = freePort();
    const catalog = resources.use(startCatalog(s3, directory.join("catalog.db"), port));
    stopOnExit(resources, () => catalog.kill());
    await catalog.ready(/the catalog is ready/);
    return new Lakehouse(s3, `http://127.0.0.1:${port}`, directory, resources.move());
  }

  /** The class of the Iceberg sink, and its settings for this catalog and bucket. */
  get sinkConfig(): ConnectorConfig {
    const properties = Object.entries({
      type: "rest",
      uri: this.catalogUrl,
      ...s3Properties(this.s3),
    });
    return {
      "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
      ...Object.fromEntries(properties.map(([key, value]) => [`iceberg.catalog.${key}`, value])),
    };
  }

  /** Returns a shared reader, which starts on first use and stops with the lakehouse. */
  reader(name: ReaderName): Promise<TableReader> {
    if (!this.readers.has(name)) {
      this.readers.set(name, this.startReader(name).then((reader) => this.resources.use(reader)));
    }
    return this.readers.get(name)!;
  }

  /** Starts a separate reader, which the caller disposes of. */
  async startReader(
    name: ReaderName,
    { attaches = true, catalogUrl = this.catalogUrl } = {},
  ): Promise<TableReader> {
    const catalog = { uri: catalogUrl, ...FILE_IO, ...s3Properties(this.s3) };
    const directory = await Deno.makeTempDir({ dir: this.directory.path });
    return await TableReader.start(name, { catalog, attaches, directory, env: this.s3.env });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.readers.values());
    await this.resources.disposeAsync();
  }
}

/** The config keys of Apache Iceberg's sink connector. */
import { key, type Parsed } from "../../config/config_def.ts";
import { S3_KEYS } from "../s3/s3_config.ts";

export const NO_UPSERTS = key.unsupported(
  "The sink only appends. Instead of upserts, use a view of the latest row per key.",
  "false",
);
export const NO_PARTITIONS = key.unsupported("The sink writes only unpartitioned tables.");
export const USE_VENDING =
  "Set iceberg.catalog.header.X-Iceberg-Access-Delegation=vended-credentials.";
const ONLY_REST = "Use a REST catalog.";

const optional = (doc: string) => key.string({ doc, default: "" });
const secret = (doc: string) => key.password({ doc, default: null });
const choice = (doc: string, ...choices: string[]) =>
  key.oneOf([...choices, ""], { doc, default: "" });
const flag = (doc: string) => key.boolean({ doc, default: "false" });

export const ICEBERG_KEYS = {
  "iceberg.catalog.uri": key.string({ doc: "URL of the REST catalog.", importance: "HIGH" }),
  "iceberg.catalog.warehouse": optional("Name or location of the warehouse."),
  "iceberg.catalog.prefix": optional("Path prefix after /v1 (default: the catalog's)."),
  "iceberg.catalog.token": secret("Bearer token."),
  "iceberg.catalog.credential": secret("OAuth client credentials, as `ID:SECRET`."),
  "iceberg.catalog.oauth2-server-uri": optional("Token endpoint (default: the catalog's)."),
  "iceberg.catalog.scope": key.string({ doc: "OAuth scope.", default: "catalog" }),
  "iceberg.catalog.audience": optional("OAuth audience."),
  "iceberg.catalog.resource": optional("OAuth resource."),
  "iceberg.catalog.rest.auth.type": choice("`sigv4` signs requests.", "none", "oauth2", "sigv4"),
  "iceberg.catalog.rest.sigv4-enabled": choice("Older way to select SigV4.", "true", "false"),
  "iceberg.catalog.rest.signing-name": optional("Service for SigV4 (default: execute-api)."),
  "iceberg.catalog.rest.signing-region": optional("Region for SigV4 (default: the bucket's)."),
  "iceberg.catalog.rest.access-key-id": key.string({
    doc: "Access key ID for SigV4 (default: the configured S3 keys, but never the node's role).",
    default: null,
  }),
  "iceberg.catalog.rest.secret-access-key": secret("Secret access key for SigV4."),
  "iceberg.catalog.rest.session-token": secret("Token of temporary credentials for SigV4."),
  "iceberg.catalog.ssl.truststore.certificates": secret(
    "CAs of the catalog and the token endpoint, as PEM text. They replace the defaults.",
  ),
  "iceberg.catalog.client.region": { ...S3_KEYS["s3.region"], default: "us-east-1" },
  "iceberg.catalog.s3.endpoint": S3_KEYS["store.url"],
  "iceberg.catalog.s3.access-key-id": S3_KEYS["aws.access.key.id"],
  "iceberg.catalog.s3.secret-access-key": S3_KEYS["aws.secret.access.key"],
  "iceberg.catalog.s3.session-token": S3_KEYS["aws.session.token"],
  "iceberg.tables": key.list({
    doc: "Tables to write, each as `namespace.table`.",
    default: "",
    importance: "HIGH",
  }),
  "iceberg.tables.route-field": optional(
    "Field that has the table's name, or that `iceberg.table.NAME.route-regex` must match.",
  ),
  "iceberg.tables.dynamic-enabled": flag("Write to the table that the route field names."),
  "iceberg.tables.auto-create-enabled": flag(
    "Create missing tables, with the properties in `iceberg.tables.auto-create-props.*`.",
  ),
  "iceberg.tables.evolve-schema-enabled": flag("Add missing columns, and widen column types."),
  "iceberg.tables.default-commit-branch": optional("Branch to commit to (default: main)."),
  "iceberg.tables.maintenance": key.oneOf(["created", "all", "none"], {
    doc: "Tables whose snapshots the sink expires, and whose small files it merges: " +
      "those that it created, all, or none (default: created, but none in S3 Tables).",
    default: null,
  }),
  "iceberg.tables.write-props.write.parquet.compression-codec": key.oneOf([
    "zstd",
    "snappy",
    "gzip",
    "uncompressed",
  ], { doc: "Compression of the data files.", default: "zstd" }),
  "iceberg.control.commit.interval-ms": key.int({
    doc: "Time between commits to a table.",
    default: "300000",
    min: 0,
  }),
  "buffer.max.bytes": {
    ...S3_KEYS["buffer.max.bytes"],
    default: String(16 * 1024 * 1024),
    doc:
      "Buffer size for all tables. A larger one gives larger files, and needs several times as much memory.",
  },

  "iceberg.catalog.type": key.unsupported(ONLY_REST, "rest"),
  "iceberg.catalog.catalog-impl": key.unsupported(ONLY_REST, "org.apache.iceberg.rest.RESTCatalog"),
  "iceberg.catalog.io-impl": key.unsupported(
    "Store the tables in S3.",
    "org.apache.iceberg.aws.s3.S3FileIO",
    "org.apache.iceberg.io.ResolvingFileIO",
  ),
  "iceberg.catalog.rest.auth.sigv4.delegate-auth-type": key.unsupported(
    "Use OAuth.",
    "none",
    "oauth2",
  ),
  "iceberg.catalog.s3.remote-signing-enabled": key.unsupported(USE_VENDING, "false"),
  "iceberg.catalog.s3.sse.type": key.unsupported("Set the bucket's default encryption.", "none"),
  "iceberg.tables.upsert-mode-enabled": NO_UPSERTS,
  "iceberg.tables.cdc-field": NO_UPSERTS,
  "iceberg.tables.default-id-columns": NO_UPSERTS,
  "iceberg.tables.default-partition-by": NO_PARTITIONS,
  "iceberg.tables.replace-null-with-default": key.unsupported("Nulls are preserved.", "false"),
  "iceberg.tables.auto-create-props.format-version": key.unsupported("Use version 2.", "2"),
  "iceberg.tables.write-props.write.format.default": key.unsupported("Use Parquet.", "parquet"),
};

export type IcebergConfig = Parsed<typeof ICEBERG_KEYS>;

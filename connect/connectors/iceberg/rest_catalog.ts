/** The routes of Iceberg's REST catalog API, and the meaning of their statuses. */
import type { Clock } from "../../../lib/async/clock.ts";
import { uriEncode } from "../../../lib/object_store/http/url_encoding.ts";
import { parseConfig, type RawConfig } from "../../config/config_def.ts";
import { FatalError, RetriableError } from "../../data/errors.ts";
import { isRetriable } from "../http/endpoint.ts";
import type { Catalog, CommitResult, Properties, TableCommit, TableMetadata } from "./catalog.ts";
import { catalogHeaders, checkCatalogUrls, DELEGATION_HEADER } from "./config.ts";
import { ICEBERG_KEYS, type IcebergConfig } from "./config_keys.ts";
import { type CatalogResponse, RestClient } from "./rest_client.ts";
import { parseTableMetadata } from "./table_metadata.ts";
import type { TableSchema } from "./table_schema.ts";
import { VendedCredentials } from "./vended_credentials.ts";

interface Routes {
  /** The URL of the collection. */
  readonly namespaces: string;
  /** Joins the levels of a namespace. It is already percent-encoded. */
  readonly separator: string;
  readonly properties: Properties;
}

/** Some catalogs report a concurrent commit to another branch with status 400. */
const STALE_SEQUENCE_NUMBER = "older than last sequence number";

/** A proxy also responds with 404 while the catalog is down, but without the API's error object. */
const isNotFound = ({ status, json }: CatalogResponse): boolean =>
  status === 404 && typeof json?.error === "object";

/** Only an invalid request is fatal. A task resumes by itself once a permission or a proxy is fixed. */
function failure(action: string, { status, reason }: CatalogResponse): Error {
  const message = `Failed to ${action}: ${reason}`;
  if (reason.includes("the response is larger than")) {
    return new RetriableError(`${message}. Expire the table's old snapshots.`);
  }
  if (status === null || isRetriable(status) || status === 409) return new RetriableError(message);
  if ([401, 403, 419].includes(status)) {
    const advice =
      "Check iceberg.catalog.token, iceberg.catalog.credential or the SigV4 keys, and the " +
      "privileges. " +
      "If the secret has changed, restart the task.";
    return new RetriableError(`${message}. ${advice}`);
  }
  if (status >= 400 && status !== 404) return new FatalError(message);
  const advice = "Check iceberg.catalog.uri and iceberg.catalog.warehouse.";
  return new RetriableError(`${message}, without a valid result. ${advice}`);
}

export class RestCatalog implements Catalog {
  /** Null unless the config requests them. */
  readonly vended: VendedCredentials | null;
  private readonly config: IcebergConfig;
  private readonly client: RestClient;
  private routes: Routes | null = null;

  /** Sends no request. Throws `ConfigError`. */
  constructor(raw: RawConfig, clock: Clock) {
    this.config = parseConfig(ICEBERG_KEYS, raw);
    checkCatalogUrls(this.config);
    const headers = catalogHeaders(this.config, raw);
    this.client = new RestClient(this.config, headers, clock);
    this.vended = DELEGATION_HEADER in headers ? new VendedCredentials(this, clock) : null;
  }

  /** Requests the catalog's config, unless it is cached. */
  async connect(): Promise<Routes> {
    if (this.routes !== null) return this.routes;
    const { "iceberg.catalog.warehouse": warehouse, "iceberg.catalog.prefix": prefix } =
      this.config;
    const { uri } = this.client;
    const query = warehouse === "" ? "" : `?warehouse=${uriEncode(warehouse)}`;
    const response = await this.client.send(`${uri}/v1/config${query}`);
    if (response.status !== 200 || response.json === null) {
      throw failure("get the catalog's config", response);
    }
    const { defaults, overrides } = response.json as Record<string, Properties | undefined>;
    const merged: Properties = { ...defaults, uri, ...prefix && { prefix }, ...overrides };
    // Nessie overrides the path. Credentials are sent only to the configured server.
    const base = URL.parse(merged.uri)?.origin === new URL(uri).origin ? merged.uri : uri;
    const parts = [base.replace(/\/+$/, ""), "v1", merged.prefix, "namespaces"];
    const separator = merged["namespace-separator"] || "%1F";
    const namespaces = parts.filter(Boolean).join("/");
    return this.routes = { namespaces, separator, properties: merged };
  }

  async loadTable(name: string, snapshots: "refs" | "all" = "refs"): Promise<TableMetadata | null> {
    const response = await this.client.send(`${await this.tableUrl(name)}?snapshots=${snapshots}`);
    if (isNotFound(response)) return null;
    const table = this.tableOf(name, response, snapshots);
    if (table === null) throw failure(`load table ${name}`, response);
    return table;
  }

  async createTable(
    name: string,
    schema: TableSchema,
    properties: Properties,
  ): Promise<TableMetadata> {
    const levels = name.split(".");
    const { namespaces } = await this.connect();
    // The namespace may exist even if the principal or the catalog cannot create one.
    let namespaceError: Error | null = null;
    for (let depth = 1; depth < levels.length; depth++) {
      const namespace = levels.slice(0, depth);
      const response = await this.client.send(namespaces, { namespace, properties: {} });
      if ([200, 201, 409].includes(response.status ?? 0)) namespaceError = null;
      else namespaceError ??= failure(`create namespace ${namespace.join(".")}`, response);
    }
    const url = await this.namespaceUrl(name);
    const request = {
      "name": levels.at(-1),
      "schema": { "schema-id": 0, ...schema },
      "stage-create": false,
      "properties": { ...properties, "format-version": "2" },
    };
    let response = await this.client.send(`${url}/tables`, request);
    // Glue assigns no location. Other catalogs may reject one that the client chose.
    if (response.status === 400 && /\blocation\b/i.test(response.reason)) {
      const location = `${await this.namespaceLocation(name, response)}/${levels.at(-1)}`;
      response = await this.client.send(`${url}/tables`, { ...request, location });
    }
    if (namespaceError !== null && isNotFound(response)) throw namespaceError;
    const table = response.status === 409
      ? await this.loadTable(name)
      : this.tableOf(name, response);
    if (table === null) throw failure(`create table ${name}`, response);
    return table;
  }

  async commit(name: string, commit: TableCommit): Promise<CommitResult> {
    const url = await this.tableUrl(name);
    const response = await this.client.send(url, commit, { isCommit: true });
    const { status, isJson, reason } = response;
    const isStale = status === 400 && reason.includes(STALE_SEQUENCE_NUMBER);
    if (status === 409 || isStale || isNotFound(response)) return { outcome: "conflict", reason };
    const isRejected = status !== null && status >= 300 && status < 500 && status !== 408;
    if (isRejected) throw failure(`commit to table ${name}`, response);
    // A proxy's login or maintenance page may also have status 200.
    return status === 200 && isJson ? { outcome: "committed" } : { outcome: "unknown", reason };
  }

  close(): void {
    this.client.close();
  }

  private tableOf(
    name: string,
    { json }: CatalogResponse,
    snapshots?: "refs" | "all",
  ): TableMetadata | null {
    const table = parseTableMetadata(name, json?.metadata, snapshots);
    if (table === null) return null;
    this.vended?.update(name, table, json!, this.routes!.properties);
    return { ...table, metadataLocation: json!["metadata-location"] as string ?? undefined };
  }

  private async namespaceLocation(name: string, { reason }: CatalogResponse): Promise<string> {
    const response = await this.client.send(await this.namespaceUrl(name));
    if (response.status !== 200) throw failure(`load the namespace of table ${name}`, response);
    const location = (response.json?.properties as Properties | undefined)?.location;
    if (location) return location.replace(/\/+$/, "");
    const advice = "Set the location of its namespace (in Glue, of the database).";
    throw new RetriableError(`Failed to create table ${name}: ${reason}. ${advice}`);
  }

  private async namespaceUrl(table: string): Promise<string> {
    const { namespaces, separator } = await this.connect();
    return `${namespaces}/${table.split(".").slice(0, -1).map(uriEncode).join(separator)}`;
  }

  private async tableUrl(name: string): Promise<string> {
    return `${await this.namespaceUrl(name)}/tables/${uriEncode(name.split(".").at(-1)!)}`;
  }
}

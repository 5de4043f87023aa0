/** Retains the S3 credentials that a catalog vends with its tables, and finds those of a file. */
import type { Clock } from "../../../lib/async/clock.ts";
import { FatalError } from "../../data/errors.ts";
import type { Catalog, Properties, TableMetadata } from "./catalog.ts";

/** Twice the tables of one commit. Each commit loads its tables again. */
const TABLES_MAX = 2000;
const PREFIXES_MAX = 100;
/** Credentials are renewed once this share of their remaining lifetime has passed. */
const RENEWAL_SHARE = 0.8;

/** The fields of the API's `LoadTableResult`. */
export interface VendedJson {
  readonly "config"?: Properties;
  readonly "storage-credentials"?: readonly { prefix?: string; config?: Properties }[];
}

export interface Grant {
  readonly table: string;
  readonly uuid: string;
  readonly prefix: string;
  readonly renewAtMs: number;
  /** The keys are empty if the catalog vended none. */
  readonly access: Readonly<
    Record<"accessKeyId" | "secretAccessKey" | "sessionToken" | "endpoint" | "region", string>
  >;
}

const withS3Scheme = (location: string): string => location.replace(/^s3[an]:/, "s3:");

/** Of equally long prefixes, the last one applies. */
function longestMatch(grants: readonly Grant[], location: string): Grant | undefined {
  return grants.filter(({ prefix }) => withS3Scheme(location).startsWith(prefix))
    .sort((a, b) => a.prefix.length - b.prefix.length).at(-1);
}

export class VendedCredentials {
  /** By table, in the order of their last loads. */
  private readonly grants = new Map<string, readonly Grant[]>();
  /** Concurrent requests share a load, because a table's metadata can be large. */
  private readonly loads = new Map<string, Promise<TableMetadata | null>>();

  constructor(private readonly catalog: Catalog, private readonly clock: Clock) {}

  /** `defaults` is the catalog's config. */
  update(name: string, table: TableMetadata, json: VendedJson, defaults: Properties): void {
    const shared = { ...defaults, ...json.config };
    const grantOf = (prefix: string, own: Properties = {}): Grant => {
      const keys = own?.["s3.access-key-id"] ? own : shared;
      const all = { ...shared, ...own };
      const nowMs = this.clock.now();
      const expiresAtMs = Number(keys["s3.session-token-expires-at-ms"]) || Infinity;
      // With blank keys, the S3 client would look for the machine's own credentials.
      const access = {
        accessKeyId: String(keys["s3.access-key-id"] ?? "").trim(),
        secretAccessKey: String(keys["s3.secret-access-key"] ?? "").trim(),
        sessionToken: String(keys["s3.session-token"] ?? ""),
        endpoint: String(all["s3.endpoint"] ?? ""),
        region: String(all["client.region"] ?? all["s3.region"] ?? ""),
      };
      const renewAtMs = nowMs + (expiresAtMs - nowMs) * RENEWAL_SHARE;
      return { table: name, uuid: table["table-uuid"], prefix, renewAtMs, access };
    };
    const listed = (json["storage-credentials"] ?? []).slice(0, PREFIXES_MAX)
      .map(({ prefix = "", config }) => grantOf(withS3Scheme(prefix), config));
    const vended = [grantOf(""), ...listed];
    // Tables can have different credentials for one prefix, such as "s3", so their directories decide.
    const { "write.data.path": data, "write.metadata.path": metadata } = table.properties;
    const directories = [table.location, data, metadata].filter(Boolean)
      .map((directory) => withS3Scheme(directory).replace(/\/*$/, "/"))
      .map((prefix) => ({ ...longestMatch(vended, prefix)!, prefix }));
    this.grants.delete(name);
    this.grants.set(name, [...vended, ...directories]);
    if (this.grants.size > TABLES_MAX) this.grants.delete(this.grants.keys().next().value!);
  }

  /** Reloads the table if its credentials expire soon or were rejected. Returns null if it has none. */
  async find(location: string, wereRejected: boolean): Promise<Grant | null> {
    const current = () => longestMatch([...this.grants.values()].flat(), location);
    let grant = current();
    if (grant !== undefined && (wereRejected || this.clock.now() >= grant.renewAtMs)) {
      const { table, uuid } = grant;
      if (!this.loads.has(table)) {
        this.loads.set(
          table,
          this.catalog.loadTable(table).finally(() => this.loads.delete(table)),
        );
      }
      if ((await this.loads.get(table))?.["table-uuid"] !== uuid) {
        throw new FatalError(`Table ${table} was dropped or replaced. Restart the task.`);
      }
      grant = current();
    }
    return grant?.access.accessKeyId && grant.access.secretAccessKey ? grant : null;
  }
}

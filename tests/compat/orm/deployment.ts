/** The servers of docs/connect/copy-database.md. It runs the guide's commands, replacing only addresses. */
import { FAST_START } from "../../support/connect/connect_node.ts";
import { PgBouncer, RESET_EACH_TRANSACTION } from "../../support/connect/pgbouncer.ts";
import {
  POSTGRES_MAJOR_VERSION,
  POSTGRES_PROGRAMS,
  PostgresServer,
} from "../../support/connect/postgres.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { compatFile, PYTHON } from "../paths.ts";
import type { Migration } from "./application.ts";

export type Format = "JSON" | "Avro";
type Role = "admin" | "app" | "takhin" | "takhin_sink";

const GUIDE = new URL("../../../docs/connect/copy-database.md", import.meta.url);
const PASSWORD = "change-me";
const GRANT_REPLICATION = "ALTER ROLE takhin REPLICATION;";

/** Returns the first code block in a language after the start of a heading. */
function guideBlock(heading: string, language = "sh"): string {
  const section = Deno.readTextFileSync(GUIDE).split(`\n## ${heading}`)[1];
  return section.split(`\`\`\`${language}\n`)[1].split("```")[0];
}

function withAvro(commands: string): string {
  const keys = guideBlock("Use Avro", "json").trim().slice(1, -1);
  return guideBlock("Use Avro") + commands.replace(/(?:^.*\.converter.*\n)+/gm, keys);
}

export class Deployment implements AsyncDisposable {
  private constructor(
    readonly postgres: PostgresServer,
    readonly node: NodeProcess,
    readonly httpUrl: string,
    private readonly pooler: PgBouncer,
    private readonly reader: GuideReader,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** Starts the servers. As on a managed service, the administrator is not a superuser. */
  static async start(): Promise<Deployment> {
    await using resources = new AsyncDisposableStack();
    const postgres = resources.use(await PostgresServer.start());
    await using superuser = await postgres.connect();
    await superuser.query(
      `CREATE ROLE admin LOGIN CREATEROLE CREATEDB REPLICATION PASSWORD '${PASSWORD}'`,
    );
    const pooling = { users: { takhin_sink: PASSWORD }, settings: RESET_EACH_TRANSACTION };
    const pooler = resources.use(await PgBouncer.start(postgres, pooling));
    const reader = resources.use(await GuideReader.create());
    const node = resources.use(
      await NodeProcess.start({
        dataDirectory: reader.directory.join("data"),
        cwd: reader.directory.path,
        settings: { ...FAST_START, "takhin.http.address": "127.0.0.1:0" },
      }),
    );
    const { origin } = new URL((await node.logged("takhin is ready")).http as string);
    return new Deployment(postgres, node, origin, pooler, reader, resources.move());
  }

  async createSourceDatabase(): Promise<void> {
    await this.psql(
      "admin",
      "postgres",
      `CREATE ROLE app LOGIN PASSWORD '${PASSWORD}'; CREATE DATABASE shop`,
    );
    await this.psql("admin", "shop", "GRANT CREATE ON SCHEMA public TO app");
  }

  async followGuide(format: Format): Promise<void> {
    const { postgres, pooler, node, httpUrl } = this;
    await this.shell(`takhin profile create guide -b ${node.address} --http ${httpUrl}`);
    await this.shell("takhin profile use guide");
    await this.createRole();
    await this.shell(guideBlock("2."));
    const commands = format === "Avro" ? withAvro(guideBlock("3.")) : guideBlock("3.");
    await this.shell(
      commands.replace('"5432"', `"${postgres.port}"`).replace(":5432/", `:${pooler.port}/`)
        .replace("localhost:8081", `${httpUrl}/registry`),
    );
    await this.shell(guideBlock("4."));
  }

  /** In PostgreSQL 15, a managed service grants replication through its own extension. */
  private async createRole(): Promise<void> {
    if (POSTGRES_MAJOR_VERSION >= 16) return await this.shell(guideBlock("1."));
    await this.shell(guideBlock("1.").replace(GRANT_REPLICATION, ""));
    await using superuser = await this.postgres.connect();
    await superuser.query(GRANT_REPLICATION);
  }

  async migrate({ release, sql }: Migration): Promise<void> {
    if (release !== undefined) {
      // Django asks whether a field was renamed.
      await this.shell(
        `echo y | "${PYTHON}" -B "${compatFile("orm/migrate.py")}" ${release}`,
        "app",
      );
    }
    if (sql !== undefined) await this.psql("app", "shop", sql);
  }

  psql(role: Role, database: string, sql: string): Promise<void> {
    return this.shell(`psql -d ${database} <<'SQL'\n${sql}\nSQL`, role);
  }

  async shell(commands: string, role: Role = "admin"): Promise<void> {
    const { host, port } = this.postgres;
    await this.reader.shell(`
      export XDG_CONFIG_HOME="$PWD" PGHOST=${host} PGPORT=${port} PGUSER=${role} PGPASSWORD=${PASSWORD}
      unset TAKHIN_PROFILE TAKHIN_BOOTSTRAP_SERVERS
      psql() { "${POSTGRES_PROGRAMS}/psql" --no-psqlrc --set ON_ERROR_STOP=1 "$@"; }
      ${commands}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}

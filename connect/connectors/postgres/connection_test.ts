import { systemClock } from "../../../lib/async/clock.ts";
import { assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { altNames, authority, certificate } from "../../../lib/testing/certificates.ts";
import { PostgresServer, postgresTest } from "../../../tests/support/connect/postgres.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { ConfigError, DataError, FatalError, RetriableError } from "../../data/errors.ts";
import {
  type ConnectionSettings,
  PostgresConnection,
  PostgresError,
  quoteIdentifier,
  quoteLiteral,
} from "./connection.ts";
import { readTls, readTlsFiles } from "./tls_files.ts";

const CA = authority({ name: "CA" });
const SERVER = certificate({ name: "db", issuer: CA, extensions: [altNames("127.0.0.1")] });
const CLIENT = certificate({ name: "postgres", issuer: CA });
const HBA = `
  hostssl only_tls all all scram-sha-256
  hostnossl only_plain all all scram-sha-256
  hostssl template1 all all cert
  host postgres all all scram-sha-256`;

type Open = (
  settings: Partial<ConnectionSettings>,
  signal?: AbortSignal,
) => Promise<PostgresConnection>;

async function transactionSteps(t: Deno.TestContext, open: Open): Promise<void> {
  await t.step("the transaction after a failed commit has the setup too", async () => {
    await using connection = await open({ transactionSetup: "SET LOCAL work_mem = '7MB'" });
    await connection.query("CREATE TEMP TABLE deferred (n int UNIQUE INITIALLY DEFERRED)");
    // The error and the transaction status are separate messages, which only sometimes arrive apart.
    for (let i = 0; i < 200; i++) {
      await connection.query("BEGIN; INSERT INTO deferred VALUES (1), (1)");
      await assertRejects(() => connection.query("COMMIT"), PostgresError, "23505");
      assertEquals((await connection.query("SHOW work_mem")).rows[0].work_mem, "7MB");
    }
  });
}

async function tlsSteps(t: Deno.TestContext, open: Open): Promise<void> {
  const usesTls = async (settings: Partial<ConnectionSettings>) => {
    await using connection = await open(settings);
    const { rows } = await connection.query(
      "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
    );
    return rows[0].ssl === "t";
  };
  await using admin = await open({});

  await t.step("disable, allow and prefer choose TLS as libpq does", async () => {
    for (const name of ["only_tls", "only_plain"]) await admin.query(`CREATE DATABASE ${name}`);
    assertEquals(await usesTls({ sslMode: "allow" }), false);
    assertEquals(await usesTls({ sslMode: "allow", database: "only_tls" }), true);
    assertEquals(await usesTls({ sslMode: "prefer" }), true);
    assertEquals(await usesTls({ sslMode: "prefer", database: "only_plain" }), false);
    await assertRejects(() => open({ database: "only_tls" }), PostgresError, "28000");
    await assertRejects(
      () => open({ sslMode: "require", database: "only_plain" }),
      PostgresError,
      "28000",
    );
  });

  await t.step(
    "the verifying modes reject another CA, and verify-full another host name",
    async () => {
      const other = authority({ name: "Other" }).pem;
      assertEquals(await usesTls({ sslMode: "require" }), true);
      assertEquals(await usesTls({ sslMode: "verify-full", authorities: CA.pem }), true);
      assertEquals(
        await usesTls({ sslMode: "verify-ca", authorities: CA.pem, host: "localhost" }),
        true,
      );
      const rejected: Partial<ConnectionSettings>[] = [
        { sslMode: "require", authorities: other },
        { sslMode: "verify-ca", authorities: other },
        { sslMode: "verify-full" },
        { sslMode: "verify-full", authorities: CA.pem, host: "localhost" },
      ];
      for (const settings of rejected) {
        await assertRejects(() => open(settings), Error, "certificate");
      }
    },
  );

  await t.step("a client certificate authenticates with and without verification", async () => {
    const identity = { key: CLIENT.key, certificates: CLIENT.pem };
    const settings = { identity, database: "template1", password: null };
    assertEquals(await usesTls({ ...settings, sslMode: "require" }), true);
    assertEquals(await usesTls({ ...settings, sslMode: "verify-full", authorities: CA.pem }), true);
  });
}

async function querySteps(t: Deno.TestContext, open: Open): Promise<void> {
  await using admin = await open({});

  await t.step("values are text, and quoted names and strings stay intact", async () => {
    const text = `a"'\\;`;
    const sql = `SELECT ${quoteLiteral(text)} AS ${quoteIdentifier(text)}, $1::int8[] AS n`;
    assertEquals((await admin.query(sql, [["1", null]])).rows, [{ [text]: text, n: "{1,NULL}" }]);
    assertThrows(() => quoteIdentifier("a\0"), DataError);
  });

  await t.step(
    "bad credentials and SQL are fatal, and lost connections are retriable",
    async () => {
      await assertRejects(() => open({ password: "other" }), PostgresError, "28P01");
      await assertRejects(
        () => open({ password: null }),
        FatalError,
        "none is configured",
      );
      await assertRejects(() => admin.query("SELECT 1 / 0"), PostgresError, "22012");
      await using killed = await open({});
      await assertRejects(
        () => killed.query("SELECT pg_terminate_backend(pg_backend_pid())"),
        RetriableError,
      );
      await using slow = await open({ queryTimeoutMs: 500 });
      await assertRejects(() => slow.query("SELECT pg_sleep(60)"), RetriableError, "timed out");
      const stopping = new AbortController();
      await using stopped = await open({}, stopping.signal);
      const pending = stopped.query("SELECT pg_sleep(60)");
      stopping.abort();
      await assertRejects(() => pending, RetriableError, "stopping");
    },
  );
}

postgresTest("PostgresConnection", async (t) => {
  await using server = await PostgresServer.start({
    settings: { ssl: "on", ssl_ca_file: "ca.crt" },
    files: {
      "server.crt": SERVER.pem,
      "server.key": SERVER.key,
      "ca.crt": CA.pem,
      "pg_hba.conf": HBA,
    },
  });
  const open: Open = (settings, signal) =>
    PostgresConnection.open({ ...server.settings(), ...settings }, { clock: systemClock, signal });
  await tlsSteps(t, open);
  await transactionSteps(t, open);
  await querySteps(t, open);
});

Deno.test("PostgresConnection: fails if the server is silent, or declines the TLS that is required", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const names = { database: "d", user: "u", password: null, applicationName: "a" };
  const settings = {
    ...names,
    host: "127.0.0.1",
    port: listener.addr.port,
    sslMode: "require",
  } as const;
  const declined = assertRejects(
    () => PostgresConnection.open(settings, { clock: systemClock }),
    FatalError,
    "does not support TLS",
  );
  using accepted = await listener.accept();
  await accepted.write(new TextEncoder().encode("N"));
  await declined;
  for (const sslMode of ["require", "disable"] as const) {
    const open = () =>
      PostgresConnection.open({ ...settings, sslMode, connectTimeoutMs: 20 }, {
        clock: systemClock,
      });
    await assertRejects(open, RetriableError, "timed out after 20 ms");
  }
});

Deno.test("readTlsFiles() reads PEM text and allowed files, and no other file", async () => {
  await using directory = await TemporaryDirectory.create();
  await Deno.writeTextFile(directory.join("ca.pem"), CA.pem);
  await Deno.writeFile(
    directory.join("key.pk8"),
    CLIENT.privateKey.export({ type: "pkcs8", format: "der" }),
  );
  const values = {
    sslrootcert: directory.join("ca.pem"),
    sslcert: CLIENT.pem,
    sslkey: "key.pk8",
    sslpassword: null,
  };
  const access = (fileDirectories: string[]) => ({ fileDirectories, protectedPaths: [] });
  assertEquals(await readTlsFiles(values, "db.", access([directory.path])), {
    authorities: CA.pem,
    identity: { key: CLIENT.key, certificates: CLIENT.pem },
  });
  for (const directories of [[], [directory.join("other")]]) {
    await assertRejects(
      () => readTlsFiles(values, "db.", access(directories)),
      ConfigError,
      "db.sslrootcert",
    );
  }
  await assertRejects(
    () => readTlsFiles({ ...values, sslkey: null }, "db.", access([directory.path])),
    ConfigError,
    "Set both",
  );
});

Deno.test("readTls() verifies the server in the optional modes if CAs are configured", async () => {
  const access = { fileDirectories: [], protectedPaths: [] };
  for (const mode of ["allow", "prefer"] as const) {
    for (const [sslrootcert, expected] of [[CA.pem, "verify-ca"], [null, mode]]) {
      const values = { sslrootcert, sslcert: null, sslkey: null, sslpassword: null };
      assertEquals((await readTls(mode, values, "db.", access)).sslMode, expected);
    }
  }
});

import { assert, assertEquals, assertThrows } from "../../../../../lib/testing/assert.ts";
import type { RawConfig } from "../../../../config/config_def.ts";
import { ConfigError } from "../../../../data/errors.ts";
import { confluentSettings } from "./confluent_keys.ts";
import { debeziumSettings } from "./debezium_keys.ts";

const URL = "jdbc:postgresql://db/shop";
const debezium = (config: RawConfig) =>
  debeziumSettings({ "connection.url": URL, "connection.username": "u", ...config });
const confluent = (config: RawConfig) =>
  confluentSettings({ "connection.url": URL, "connection.user": "u", ...config });
const withUrl = (url: string) => debezium({ "connection.url": url });

Deno.test("PostgreSQL sink config: the URL's address and parameters are honored", () => {
  const { connection, searchPath } = withUrl(
    "jdbc:postgresql://[::1]:6543/my%20db?user=a&password=p%26=&ssl=true&socketTimeout=7" +
      '&currentSchema=App,"Mixed"&reWriteBatchedInserts=true',
  );
  const { host, port, database, user, password, sslMode, queryTimeoutMs } = connection;
  assertEquals(
    [host, port, database, user, password, sslMode, queryTimeoutMs, searchPath],
    ["::1", 6543, "my db", "a", "p&=", "verify-full", 7000, ["app", "Mixed"]],
  );
  const short = withUrl("jdbc:postgresql:shop").connection;
  assertEquals([short.host, short.port, short.sslMode], ["localhost", 5432, "prefer"]);
  assertEquals(
    confluent({ "connection.sslmode": "require", "connection.ds.pool.size": "5" }).connection
      .sslMode,
    "require",
  );
});

Deno.test("PostgreSQL sink config: an unsupported URL is rejected without revealing its password", () => {
  const cases = [
    ["jdbc:mysql://db/shop?password=secret", "Only PostgreSQL"],
    ["jdbc:postgresql://u:secret@db/shop", "without a user"],
    ["jdbc:postgresql://a,b/shop", "several hosts"],
    [`${URL}?password=a&secret`, "without a value"],
    [`${URL}?password=secret%`, "percent"],
    [`${URL}?sslmode=verify`, "sslmode must"],
    [`${URL}?channelBinding=require`, "channelBinding"],
    [`${URL}?socketFactory=x`, "socketFactory"],
  ];
  for (const [url, text] of cases) {
    assert(!assertThrows(() => withUrl(url), ConfigError, text).message.includes("secret"));
  }
});

Deno.test("PostgreSQL sink config: invalid combinations and unsupported keys are reported by name", () => {
  const cases: [(config: RawConfig) => unknown, RawConfig, string][] = [
    [debezium, { "insert.mode": "upsert" }, "primary.key.mode"],
    [debezium, { "delete.enabled": "true", "primary.key.mode": "kafka" }, "delete.enabled"],
    [debezium, { "field.include.list": "a", "field.exclude.list": "b" }, "field.exclude.list"],
    [debezium, { "use.time.zone": "Europe/Paris" }, "use.time.zone"],
    [debezium, { "connection.username": "" }, "connection.username"],
    [confluent, { "pk.mode": "kafka", "pk.fields": "a,b" }, "pk.fields"],
    [confluent, { "timestamp.fields.list": "a" }, "timestamp.fields.list"],
    [confluent, { "connection.sslfactory": "x" }, "connection.sslfactory"],
    [debezium, { "hibernate.connection.options": "x" }, "hibernate.connection.options"],
  ];
  for (const [parse, config, key] of cases) {
    assertEquals(assertThrows(() => parse(config), ConfigError).key, key);
  }
});

Deno.test("PostgreSQL sink config: both classes honor connection.sslmode and connection.ssl", () => {
  for (const parse of [debezium, confluent]) {
    const modeOf = (config: RawConfig) => parse(config).connection.sslMode;
    assertEquals(modeOf({ "connection.sslmode": "verify-full" }), "verify-full");
    assertEquals(modeOf({ "connection.ssl": "true" }), "verify-full");
    assertEquals(modeOf({ "connection.url": `${URL}?ssl=true&sslmode=require` }), "require");
  }
});

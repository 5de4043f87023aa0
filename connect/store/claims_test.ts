import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import type { RawConfig } from "../config/config_def.ts";
import { TaskProblemError } from "../data/task_problem.ts";
import { requireClaim, rivalsOf } from "./claims.ts";
import type { StoredConnector } from "./connector.ts";
import { OffsetPartition, offsetRecord } from "./offset_records.ts";

function source(name: string, overrides: RawConfig = {}): StoredConnector {
  const config: RawConfig = {
    "connector.class": "Postgres",
    "database.hostname": "localhost",
    ...overrides,
  };
  return { name, id: name, config } as StoredConnector;
}

Deno.test("claims: a slot is identified by its server and name", () => {
  const all = new Map([["a", source("a")]]);
  const cases: [RawConfig, string[]][] = [
    [{ "database.hostname": "127.0.0.1", "database.port": "5432" }, ["a"]],
    [{ "database.dbname": "other", "slot.name": " debezium" }, ["a"]],
    [{ "database.port": "5433" }, []],
    [{ "slot.name": "b" }, []],
    [{ "snapshot.mode": "initial_only" }, []],
  ];
  for (const [config, rivals] of cases) assertEquals(rivalsOf(all, source("b", config)), rivals);
});

Deno.test("claims: of two stored connectors with one slot, only the one with offsets starts", async () => {
  const all = new Map([["a", source("a")], ["b", source("b")]]);
  const offsets = new OffsetPartition();
  offsets.apply(offsetRecord("a", { partition: {}, offset: { lsn: 1 } }));
  const start = (name: string): Promise<void> =>
    requireClaim(all, all.get(name)!, () => Promise.resolve(offsets));
  await start("a");
  await assertRejects(() => start("b"), TaskProblemError, "alter b --set slot.name=");
});

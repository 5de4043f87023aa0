/** Runs the `takhin/client` suite over one kind of connection. The process must then exit by itself. */
import { readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Admin, Producer } from "takhin/client";
import * as features from "./client_features.mjs";
import { Fixture } from "./client_fixture.mjs";
import * as reports from "./client_reports.mjs";

const CONCURRENCY = 8;

const settings = JSON.parse(readFileSync(process.argv[2], "utf8"));
const { plain, mutualTls, saslTls, ca, cert, key, token, caseTimeoutMs = 120_000 } = settings;
const withSasl = (sasl) => ({ bootstrapServers: saslTls, tls: { ca }, sasl });

const connection = {
  "plaintext": { bootstrapServers: plain },
  "mutual TLS": { bootstrapServers: mutualTls, tls: { ca, cert, key } },
  "SCRAM": withSasl({ mechanism: "SCRAM-SHA-512", username: "alice", password: "alice-secret" }),
  "OAuth": withSasl({ mechanism: "OAUTHBEARER", token: () => Promise.resolve(token) }),
}[settings.connection];
if (connection === undefined) throw new Error(`unknown connection: ${settings.connection}`);

/** The timer does not keep the process alive, because a pending call must do that. */
async function timeOut() {
  await sleep(caseTimeoutMs, undefined, { ref: false });
  throw new Error(`timed out after ${caseTimeoutMs} ms`);
}

const cases = Object.entries({ ...features, ...reports });
const pending = [...cases];
const failures = [];

async function runPending() {
  while (pending.length > 0) {
    const [name, run] = pending.shift();
    const fixture = new Fixture(connection, settings);
    const fail = (error) => {
      failures.push(name);
      console.error(`${name}: ${error.stack}`);
    };
    await Promise.race([run(fixture), timeOut()]).catch(fail);
    await Promise.race([fixture.close(), timeOut()]).catch(fail);
  }
}

process.exitCode = 1;
await Promise.all(Array.from({ length: CONCURRENCY }, runPending));
if (failures.length > 0) throw new Error(`failed cases: ${failures.join(", ")}`);

// These clients stay open, to show that idle ones let the process exit.
await new Admin(connection).createTopic("idle");
await new Producer(connection).send("idle", { value: "last" });
timeOut().catch((cause) => {
  throw new Error("a client keeps the process alive", { cause });
});
console.log(`${cases.length} cases`);
process.exitCode = 0;

/**
 * `queue`: installs the result of `npm pack` in an empty directory, and uses `takhin/queue` on Node.js 20, Bun
 * and Deno, against Takhin and Apache Kafka.
 */
import { systemClock } from "../../../lib/async/clock.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { altNames, authority, certificate } from "../../../lib/testing/certificates.ts";
import { unsecuredToken } from "../../../security/sasl/token_source.ts";
import {
  awaitValues,
  EXAMPLE_DEAD_LETTER,
  EXAMPLE_OUTPUT,
  queueExample,
} from "../../support/guides/queue_guide.ts";
import { createSite, freePort, HOST, type NodeSite, startKafka, startTakhin } from "../nodes.ts";
import { compatFile, dataDirectory, emptyDirectory, PROJECT } from "../paths.ts";
import { mustDownload, mustRun } from "../processes.ts";
import { type Report, requireSame } from "../report.ts";
import { RunningProgram } from "../running_program.ts";

const TOOLS = "node@20.20.2 bun@1.5.0 typescript@7.1.2 @types/node@20";

const RUNTIMES: Readonly<Record<string, string>> = {
  node: "node_modules/.bin/node",
  bun: "node_modules/.bin/bun",
  deno: `'${Deno.execPath()}' run --allow-all --no-config --node-modules-dir=manual`,
};

const TSC = "node_modules/.bin/tsc --noEmit --strict --target es2022 --module nodenext";

const MODULES = "org.apache.kafka.common.security";
const DAY_S = 24 * 60 * 60;

const inDirectory = (
  directory: string,
  command: string,
) => ["sh", "-c", `cd "$0" && exec ${command}`, directory];

/** Creates a node with a plaintext, a mutual TLS and a SASL listener, and the settings of its clients. */
async function createSecuredSite(directory: string, extra: Readonly<Record<string, string>> = {}) {
  const issuer = authority({ name: "ca" });
  const { key, pem } = certificate({ name: "alice", issuer, extensions: [altNames(HOST)] });
  const [plain, mutualTls, saslTls, controller] = [1, 2, 3, 4].map(() => `${HOST}:${freePort()}`);
  const listeners = `PLAINTEXT://${plain},SSL://${mutualTls},SASL_SSL://${saslTls}`;
  const site = await createSite(directory, {
    "listeners": `${listeners},CONTROLLER://${controller}`,
    "advertised.listeners": listeners,
    "listener.security.protocol.map":
      "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
    "controller.quorum.voters": `1@${controller}`,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": joinPath(directory, "broker.pem"),
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": joinPath(directory, "ca.pem"),
    "listener.name.ssl.ssl.client.auth": "required",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
    "listener.name.sasl_ssl.plain.sasl.jaas.config":
      `${MODULES}.plain.PlainLoginModule required user_alice="alice-secret";`,
    ...Object.fromEntries([256, 512].map((bits) => [
      `listener.name.sasl_ssl.scram-sha-${bits}.sasl.jaas.config`,
      `${MODULES}.scram.ScramLoginModule required;`,
    ])),
    "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config":
      `${MODULES}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="b";`,
    "group.share.min.record.lock.duration.ms": "1000",
    "offsets.topic.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    ...extra,
  });
  await Deno.writeTextFile(joinPath(directory, "broker.pem"), `${key}\n${pem}`);
  await Deno.writeTextFile(joinPath(directory, "ca.pem"), issuer.pem);
  const token = unsecuredToken({ sub: "alice", exp: Date.now() / 1000 + DAY_S }, systemClock);
  const credentials = { ca: issuer.pem, otherCa: authority({ name: "other" }).pem, cert: pem, key };
  return { site, settings: { plain, mutualTls, saslTls, token, ...credentials } };
}

/** Packs a clone, so that the build's dependencies and output stay out of the working tree. */
async function install(directory: string, project: string): Promise<void> {
  const clone = joinPath(directory, "clone");
  await mustRun(["git", "clone", "--quiet", "--depth=1", `file://${PROJECT}`, clone]);
  const npm = (where: string, args: string) =>
    mustDownload(inDirectory(where, `npm ${args} --no-audit --no-fund`));
  await npm(clone, "ci --ignore-scripts");
  await npm(clone, `pack --pack-destination '${project}'`);
  await Deno.writeTextFile(joinPath(project, "package.json"), '{"private":true}');
  await npm(project, `install ./takhin-*.tgz ${TOOLS}`);
  for (const file of ["scenarios.mjs", "types.mts"]) {
    await Deno.copyFile(compatFile(`queue/${file}`), joinPath(project, file));
  }
}

async function checkTypes(project: string): Promise<void> {
  await Deno.writeTextFile(joinPath(project, "emails.mjs"), await queueExample("localhost:9092"));
  await mustRun(inDirectory(project, `${TSC} types.mts`));
  await mustRun(inDirectory(project, `${TSC} --types node --allowJs --checkJs emails.mjs`));
}

async function runScenarios(project: string, runtime: string, settings: object): Promise<void> {
  const file = joinPath(project, "settings.json");
  await Deno.writeTextFile(file, JSON.stringify({ ...settings, prefix: runtime }));
  await mustRun(inDirectory(project, `${RUNTIMES[runtime]} scenarios.mjs '${file}'`));
}

async function runExample(project: string, runtime: string, bootstrap: string): Promise<void> {
  const topic = `${runtime}-emails`;
  await Deno.writeTextFile(joinPath(project, "emails.mjs"), await queueExample(bootstrap, topic));
  await using program = await RunningProgram.start(
    runtime,
    joinPath(project, `${runtime}.log`),
    inDirectory(project, `${RUNTIMES[runtime]} emails.mjs`),
    new RegExp(EXAMPLE_OUTPUT[0]),
  );
  await program.waitForLine(new RegExp(EXAMPLE_OUTPUT[1]));
  const deadLetters = await awaitValues(bootstrap, `dlq.${topic}`);
  requireSame(deadLetters.join("\n"), EXAMPLE_DEAD_LETTER, "the dead letters");
  await program.stop();
}

const startKafkaWithUser = (site: NodeSite) =>
  startKafka(
    site,
    [256, 512].map((bits) => `--add-scram=SCRAM-SHA-${bits}=[name=alice,password=alice-secret]`),
  );

export async function queue(report: Report): Promise<void> {
  // Installing takes longer than the checks. The system tests cover the source on Deno.
  if (report.isSmall) return report.notRun("the installed takhin/queue");
  const directory = await emptyDirectory(dataDirectory("queue"));
  const project = await emptyDirectory(joinPath(directory, "project"));
  if (!await report.check("the packed package installs", () => install(directory, project))) return;
  await report.check("the types and the guide's example pass tsc", () => checkTypes(project));
  const brokers = [
    { name: "Takhin", start: startTakhin, extra: { "initial.users": "alice:alice-secret" } },
    { name: "Kafka", start: startKafkaWithUser, extra: undefined },
  ];
  for (const { name, start, extra } of brokers) {
    const { site, settings } = await createSecuredSite(joinPath(directory, name), extra);
    await using _node = await start(site);
    for (const runtime of Object.keys(RUNTIMES)) {
      await report.check(
        `${runtime} with ${name}: retries, codecs, renewal, stopping, TLS and SASL`,
        () => runScenarios(project, runtime, settings),
      );
      if (name !== "Takhin") continue;
      await report.check(
        `${runtime} with ${name}: the guide's example`,
        () => runExample(project, runtime, settings.plain),
      );
    }
  }
}

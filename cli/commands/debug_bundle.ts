/** `debug bundle`: everything that helps to find out what is wrong with a node, in one file. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { type HttpRequest, httpRequest } from "../../lib/net/http_client.ts";
import { VERSION } from "../../lib/version.ts";
import { Anonymizer } from "../debug_bundle/anonymizer.ts";
import { Bundle, type Part } from "../debug_bundle/bundle.ts";
import { folderParts } from "../debug_bundle/directory_parts.ts";
import { kafkaParts } from "../debug_bundle/kafka_parts.ts";
import { machineParts } from "../debug_bundle/machine_parts.ts";
import { type Command, ExitCode } from "../command.ts";
import { CONFIG_OPTIONS, givenConfig } from "../config/options.ts";
import { valuesOf } from "../config/sources.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { HTTP_LOGIN_OPTIONS, httpLogin, httpUrl } from "../connection/http_credentials.ts";
import { complain, counted, printLine } from "../format/output.ts";

const MIB = 1024 * 1024;

/** From one look at the metrics to the next, in seconds. */
const INTERVAL_S = 5;

const UNITS_MS: Readonly<Record<string, number>> = { m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Reads `90m`, `24h`, `7d`. Throws `ArgumentError`. */
function duration(text: string): number {
  const [, number, unit] = /^(\d+)([mhd])$/.exec(text) ?? [];
  if (number !== undefined) return Number(number) * UNITS_MS[unit];
  throw new ArgumentError(`--since: "${text}" is none of 90m, 24h, 7d`);
}

/** What the node itself answers by HTTP; `after` is when that is to be asked. */
function httpPart(
  config: BrokerConfig,
  name: string,
  path: "/health" | "/metrics",
  login: HttpRequest,
  after: Promise<void> = Promise.resolve(),
): Part {
  return {
    name,
    bytesMax: 20 * MIB,
    async *collect(signal) {
      await after;
      const response = await httpRequest(`${httpAddress(config, path)}${path}`, {
        ...login,
        signal,
      });
      if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
      yield* response.body!.pipeThrough(new TextDecoderStream());
    },
  };
}

/** Where the node serves a path, as its configuration says. */
function httpAddress(config: BrokerConfig, path: string): string {
  const own = path === "/metrics" ? "takhin.metrics.address" : "takhin.health.address";
  const address = config.text(own) || config.text("takhin.http.address") || "127.0.0.1:8080";
  return httpUrl(address).replace(/\/\/(?:0\.0\.0\.0|\[::\])(?=:)/, "//127.0.0.1");
}

/** The first listener as a client on this machine reaches it. */
function ownListener(config: BrokerConfig): string {
  const [first] = config.list("listeners");
  const address = first.slice(first.indexOf("://") + 3);
  return address.replace(/^(?:0\.0\.0\.0|\[::\])?(?=:)/, "127.0.0.1");
}

/** Opens a new file that only its owner may read, and writes what is given compressed. */
function compressedFile(path: string) {
  const file = Deno.openSync(path, { write: true, createNew: true, mode: 0o600 });
  const { readable, writable } = new CompressionStream("gzip");
  const written = readable.pipeTo(file.writable);
  const writer = writable.getWriter();
  return {
    write: (bytes: Uint8Array) => writer.write(bytes as Uint8Array<ArrayBuffer>),
    async close() {
      await writer.close();
      await written;
    },
  };
}

function defaultPath(): string {
  return `takhin-debug-${new Date().toISOString().replace(/[:.]/g, "-")}.tar.gz`;
}

export const debugBundle: Command = {
  name: "debug bundle",
  summary: "Gathers what helps to find out what is wrong with a node, in one file.",
  usage: "debug bundle [--to FILE.tar.gz] [--since 24h] [--anonymize] [--config FILE]",
  options: {
    to: { value: "FILE", summary: "The archive to write (takhin-debug-TIME.tar.gz)." },
    since: { value: "DURATION", summary: "How far back log lines go: 90m, 24h, 7d (24h)." },
    interval: { value: "SECONDS", summary: "Time between two looks at the metrics (5)." },
    anonymize: { summary: "Replaces names of topics, groups, clients and hosts by numbers." },
    ...CONFIG_OPTIONS,
    ...CONNECT_OPTIONS,
    ...HTTP_LOGIN_OPTIONS,
  },
  notes: "Run it beside the node, with the node's configuration; the node need not answer.\n" +
    "There are no records in it, no passwords, and no environment variables.",
  async run(args) {
    const sinceMs = Date.now() - duration(args.text("since") ?? "24h");
    const intervalMs = (args.integer("interval", 0) ?? INTERVAL_S) * 1000;
    const given = givenConfig(args);
    const config = new BrokerConfig(new Map(Object.entries(valuesOf(given))));
    const path = args.text("to") ?? defaultPath();
    if (systemFiles.exists(path)) throw new ArgumentError(`--to: ${path} is there already`);
    const login = httpLogin(args);
    const isAnonymous = args.has("anonymize");
    const anonymizer = new Anonymizer();
    anonymizer.learn("host", [Deno.hostname()]);
    const target = compressedFile(path);
    const bundle = new Bundle(target.write, (text) => {
      if (!isAnonymous) return text;
      anonymizer.learnFrom(text);
      return anonymizer.text(text);
    }, Date.now);
    await withCluster(args, async (cluster) => {
      // Twice, so that there are rates.
      await bundle.add(httpPart(config, "metrics-1.txt", "/metrics", login));
      const later = new Promise<void>((resolve) => setTimeout(resolve, intervalMs));
      // Those come first that name the most: the others may have names in the midst of sentences.
      const parts = [
        ...kafkaParts(cluster),
        ...folderParts(systemFiles, config, sinceMs),
        httpPart(config, "health.json", "/health", login),
        ...machineParts(given),
        httpPart(config, "metrics-2.txt", "/metrics", login, later),
      ];
      for (const part of parts) await bundle.add(part);
    }, ownListener(config));
    const made = new Date().toISOString();
    await bundle.end({ made, takhin: VERSION, anonymized: isAnonymous });
    await target.close();
    for (const { name, incomplete } of bundle.reports) {
      if (incomplete !== null) complain(`${name} is incomplete: ${incomplete}`);
    }
    printLine(`${path} has ${counted(bundle.reports.length, "part")}.`);
    return ExitCode.OK;
  },
};

/** Reads and writes the cases through the REST proxy, the CLI and the console's API. */
import { eventually } from "../../../lib/testing/wait.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { mustRun } from "../../support/processes/run.ts";
import { compatFile } from "../paths.ts";
import { requireTrue } from "../report.ts";
import { type Case, CASES, ID_LOCATIONS } from "./cases.ts";

export interface Target {
  readonly httpUrl: string;
  readonly bootstrap: string;
  /** For temporary files. */
  readonly directory: string;
}

export interface Interface {
  readonly name: string;
  readonly canWrite: (each: Case) => boolean;
  /** The JSON that reading is expected to return. */
  readonly output: (each: Case) => string;
  /** Returns `KEY<tab>VALUE` for every record, in the order of the cases. */
  readonly read: (target: Target) => Promise<string[]>;
  /** Writes each case with the latest schemas of its topic, once for each ID location. */
  readonly write: (target: Target, cases: readonly Case[]) => Promise<void>;
}

const V2 = "application/vnd.kafka.v2+json";

/** Sends a POST if there is a body, else a GET. */
async function request<T>(url: string, body?: unknown, type = "application/json"): Promise<T> {
  const response = await fetch(
    url,
    body === undefined
      ? { headers: { accept: type } }
      : { method: "POST", headers: { "content-type": type }, body: JSON.stringify(body) },
  );
  const text = await response.text();
  requireTrue(response.ok, `${url}: ${response.status} ${text}`);
  return parseExactJson(text || "null") as T;
}

const readable = ({ json, readable }: Case) => readable ?? json;

const PROXY: Interface = {
  name: "the REST proxy",
  // Confluent's API has no way to select a Protobuf message.
  canWrite: ({ message }) => message === undefined,
  output: ({ json }) => json,
  async read({ httpUrl }) {
    const settings = { format: "avro", "auto.offset.reset": "earliest", "fetch.min.bytes": 1 };
    const url = `${httpUrl}/proxy/consumers/proxy`;
    const { base_uri } = await request<{ base_uri: string }>(url, settings, V2);
    const partitions = CASES.map(({ name }) => ({ topic: name, partition: 0 }));
    await request(`${base_uri}/assignments`, { partitions }, V2);
    const records: { topic: string; key: unknown; value: unknown }[] = [];
    const accept = "application/vnd.kafka.avro.v2+json";
    await eventually("the proxy returns all records", async () => {
      records.push(...await request<typeof records>(`${base_uri}/records`, undefined, accept));
      return records.length >= CASES.length * ID_LOCATIONS.length ? true : undefined;
    });
    return CASES.flatMap(({ name }) => records.filter(({ topic }) => topic === name))
      .map(({ key, value }) => `${JSON.stringify(key)}\t${JSON.stringify(value)}`);
  },
  async write({ httpUrl }, cases) {
    for (const { name, json } of cases) {
      for (const location of ID_LOCATIONS) {
        const part = { data: parseExactJson(json) };
        const headers = location === "prefix"
          ? []
          : [{ name: "__key_schema_id" }, { name: "__value_schema_id" }];
        const url = `${httpUrl}/proxy/v3/clusters/-/topics/${name}/records`;
        const body = { key: part, value: part, headers };
        const result = await request<{ error_code: number }>(url, body);
        requireTrue(result.error_code === 200, `${name}: ${JSON.stringify(result)}`);
      }
    }
  },
};

async function runCommands({ bootstrap }: Target, commands: string[][]): Promise<string> {
  const program = [
    Deno.execPath(),
    "run",
    "--allow-all",
    compatFile("serializers/run_commands.ts"),
  ];
  const all = commands.map((args) => [...args, "--bootstrap-server", bootstrap]);
  return new TextDecoder().decode(await mustRun([...program, JSON.stringify(all)]));
}

const CLI: Interface = {
  name: "the CLI",
  canWrite: () => true,
  output: readable,
  async read(target) {
    const commands = CASES.map(({ name }) => ["consume", name, "--schema", "--keys"]);
    return (await runCommands(target, commands)).trimEnd().split("\n");
  },
  async write(target, cases) {
    const commands: string[][] = [];
    for (const each of cases) {
      const { name, message } = each;
      const file = `${target.directory}/${name}.txt`;
      await Deno.writeTextFile(file, `${readable(each)}\t${readable(each)}\n`);
      commands.push(...ID_LOCATIONS.map((location) => [
        ...["produce", name, "--file", file, "--key-separator", "\t", "--schema-id-in", location],
        ...["--key-schema", `${name}-key`, "--schema", `${name}-value`],
        ...message === undefined ? [] : ["--key-message", message, "--message", message],
      ]));
    }
    await runCommands(target, commands);
  },
};

const CONSOLE: Interface = {
  name: "the console",
  canWrite: () => true,
  output: readable,
  async read({ httpUrl }) {
    const lines: string[] = [];
    for (const { name } of CASES) {
      const { items } = await request<{ items: Record<"key" | "value", { data: string }>[] }>(
        `${httpUrl}/api/v1/topics/${name}/records?from=oldest`,
      );
      lines.push(...items.map(({ key, value }) => `${key.data}\t${value.data}`));
    }
    return lines;
  },
  async write({ httpUrl }, cases) {
    for (const each of cases) {
      const { name, message } = each;
      const { id } = await request<{ id: number }>(
        `${httpUrl}/registry/subjects/${name}-value/versions/latest`,
      );
      const records = ID_LOCATIONS.map((schemaIdIn) => {
        const part = {
          encoding: "schema",
          data: readable(each),
          schemaId: id,
          message,
          schemaIdIn,
        };
        return { key: part, value: part };
      });
      await request(`${httpUrl}/api/v1/topics/${name}/records`, { records });
    }
  },
};

export const INTERFACES: readonly Interface[] = [PROXY, CLI, CONSOLE];

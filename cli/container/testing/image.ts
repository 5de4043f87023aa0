/** Collects a container's configuration from a temporary directory that represents its file system. */
import { checkNodeConfig } from "../../../broker/configs/node_config.ts";
import { assertEquals, assertMatch, assertThrows } from "../../../lib/testing/assert.ts";
import { ConfigError } from "../../../config/parse.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { configValues } from "../../config/sources.ts";
import { collectContainerConfig } from "../config.ts";
import { type Environment, IMAGE_CONFIG_FILE, ImageFiles } from "../image.ts";

export interface Case {
  readonly name: string;
  readonly environment?: Environment;
  /** Contents by path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly mounts?: readonly string[];
  readonly settings?: readonly (readonly [key: string, value: string])[];
  /** The expected values. Undefined means that the key is not set. */
  readonly values?: Readonly<Record<string, string | undefined>>;
  /** One pattern for each expected warning (default: none). */
  readonly warnings?: readonly RegExp[];
  readonly error?: RegExp;
}

/** One combined node in KRaft mode, with variables that start with `prefix`. */
export function kraftNode(prefix: string, overrides: Environment = {}): Environment {
  const variables = {
    NODE_ID: "1",
    PROCESS_ROLES: "broker,controller",
    CONTROLLER_QUORUM_VOTERS: "1@kafka:9093",
    CONTROLLER_LISTENER_NAMES: "CONTROLLER",
    LISTENERS: "PLAINTEXT://:9092,CONTROLLER://:9093",
    ...overrides,
  };
  return Object.fromEntries(Object.entries(variables).map(([key, value]) => [prefix + key, value]));
}

/** Registers a test for each case. A configuration that is accepted must also be valid for a node. */
export function testCases(subject: string, cases: readonly Case[]): void {
  for (const each of cases) Deno.test(`${subject}: ${each.name}`, () => check(each));
}

async function check(
  { environment = {}, files, mounts = [], settings = [], values = {}, warnings = [], error }: Case,
): Promise<void> {
  await using root = await TemporaryDirectory.create();
  const contents = {
    [IMAGE_CONFIG_FILE]: "listeners=PLAINTEXT://0.0.0.0:9092\n",
    "/proc/self/mountinfo": ["/", "/var/lib/takhin/data", ...mounts]
      .map((path, i) => `${i} 0 8:1 /source ${path} rw - ext4 /dev/sda rw\n`).join(""),
    ...files,
  };
  for (const [path, text] of Object.entries(contents)) {
    Deno.mkdirSync(root.path + path.slice(0, path.lastIndexOf("/")), { recursive: true });
    Deno.writeTextFileSync(root.path + path, text);
  }
  const printed: string[] = [];
  const collect = (): Record<string, string> => {
    const file = root.path + IMAGE_CONFIG_FILE;
    const sources = { file, settings, environment, warn: (text: string) => printed.push(text) };
    const collected = configValues(collectContainerConfig(sources, new ImageFiles(root.path)));
    checkNodeConfig(collected);
    return collected;
  };
  if (error !== undefined) return assertMatch(assertThrows(collect, ConfigError).message, error);
  const actual = collect();
  assertEquals(
    Object.fromEntries(
      Object.keys(values).map((key) => [key, actual[key]?.replace(root.path, "")]),
    ),
    values,
  );
  assertEquals(printed.length, warnings.length, printed.join("\n"));
  warnings.forEach((pattern, i) => assertMatch(printed[i], pattern));
}

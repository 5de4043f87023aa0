import { assertEquals } from "../../../lib/testing/assert.ts";

const ROOT = new URL("../../../", import.meta.url);

/** Tests, tools and the page that runs in the browser. */
const SKIPPED = /^\.|^(?:tests|testing|testdata|bench|tools|web|node_modules|dist)$|_test\.ts$/;

/** The runtime's TLS clients, which accept some invalid certificates (ADR 15). */
const RUNTIME_CLIENTS = [
  /(?:await|return|void|=>?) fetch\(|globalThis\.fetch|createRemoteJWKSet/,
  /Deno\.(?:connectTls|startTls|createHttpClient)|new WebSocket\(|"node:https"/,
  /\bconnect\b[^;]*from "node:(?:tls|http2)"/,
];

function* sources(directory = ""): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(new URL(directory, ROOT))) {
    if (SKIPPED.test(name)) continue;
    if (isDirectory) yield* sources(`${directory}${name}/`);
    else if (name.endsWith(".ts")) yield directory + name;
  }
}

function filesMatching(...patterns: RegExp[]): string[] {
  return [...sources()].filter((path) => {
    const text = Deno.readTextFileSync(new URL(path, ROOT));
    return patterns.some((pattern) => pattern.test(text));
  }).sort();
}

Deno.test("only PostgreSQL's sslmode can turn off certificate verification", () => {
  const users = filesMatching(/skipsVerification/).filter((path) => !path.startsWith("lib/tls/"));
  assertEquals(users, ["connect/connectors/postgres/transport.ts"]);
});

Deno.test("only the wrappers that verify certificates use the runtime's TLS clients", () => {
  assertEquals(filesMatching(...RUNTIME_CLIENTS), [
    // It shows a user's plugin, which cannot import the wrappers and is not part of the product.
    "examples/connect/plugin.ts",
    // It calls the node that it starts, without TLS.
    "examples/streams/cdc/main.ts",
    "lib/tls/runtime_tls_client.ts",
    // On Deno, it uses the runtime only without TLS.
    "sdk/codecs/registry/transport.ts",
    // It runs only on Node.js and Bun.
    "sdk/runtime/node_connect.ts",
  ]);
});

import { assertEquals, assertRejects, assertStringIncludes } from "../../lib/testing/assert.ts";
import { importRegistry } from "../../services/registry/migration/import_registry.ts";
import { readSourceRegistry } from "../../services/registry/migration/source_registry.ts";
import { REGISTRY } from "../../services/registry/mount.ts";
import { sharedRegistry } from "../../services/registry/registry.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { run } from "../testing/run.ts";

const named = (name: string) => ({
  schema: JSON.stringify({ type: "enum", name, symbols: ["A"] }),
});

async function startRegistry() {
  const node = await TestBroker.start({}, { httpAddress: "127.0.0.1:0", mounts: [REGISTRY] });
  const url = `${node.broker.httpUrl}/registry`;
  const registry = sharedRegistry(node.broker.serviceHost);
  return {
    url,
    registry,
    directory: node.directory,
    async send(method: string, path: string, body?: unknown) {
      const headers = { "content-type": "application/json" };
      const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
      const json = await response.json();
      return response.ok ? json : null;
    },
    contents: () =>
      registry.readLatest(({ state }) =>
        state.subjects().flatMap((subject) => state.sortedVersions(subject)).map((each) => (
          {
            ...each,
            timestampMs: 0,
            config: state.config(each.subject),
            mode: state.mode(each.subject),
            contexts: state.namedContexts,
          }
        ))
      ),
    importFrom: (...args: string[]) =>
      run("schema", "import", ...args, "-b", `127.0.0.1:${node.port}`),
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

Deno.test("schema import: copies contexts, references, deleted versions and configs, and can be repeated", async () => {
  await using source = await startRegistry();
  await using target = await startRegistry();
  await source.send("PUT", "/config", { compatibility: "NONE" });
  for (
    const [subject, name] of [["z", "Z"], ["x%2Fy", "Old"], ["x%2Fy", "New"], ["gone", "Gone"], [
      ":.eu:z",
      "Eu",
    ]]
  ) {
    await source.send("POST", `/subjects/${subject}/versions`, named(name));
  }
  const references = [{ name: "Z", subject: "z", version: 1 }];
  await source.send("POST", "/subjects/a/versions", { schema: '["null","Z"]', references });
  await source.send("POST", "/subjects/p/versions", {
    schemaType: "PROTOBUF",
    schema: "message P {}",
    metadata: { properties: { owner: "ann" } },
  });
  await source.send("DELETE", "/subjects/gone");
  await source.send("PUT", "/config/a", { compatibility: "FULL" });
  await source.send("PUT", "/config/:.eu:", { compatibility: "FORWARD" });
  const importAll = async () => {
    const { out, err } = await target.importFrom(source.url, "--json");
    assertEquals([err, await target.contents()], ["", await source.contents()]);
    const { imported, configs } = JSON.parse(out);
    return [imported, configs];
  };
  assertEquals([await importAll(), await importAll()], [[7, 3], [0, 0]]);
  await source.send("DELETE", "/subjects/x%2Fy/versions/1");
  assertEquals(await importAll(), [1, 0]);

  await target.send("POST", "/subjects/local/versions", named("Local"));
  for (const name of ["Late", "Later"]) {
    await source.send("POST", `/subjects/${name}/versions`, named(name));
  }
  const before = await target.contents();
  const { code, err } = await target.importFrom(source.url);
  assertStringIncludes(err, "ID 7 is version 1 of Late in the source");
  assertEquals([code, await target.contents()], [1, before]);
});

Deno.test("schema import: an interruption leaves the registry writable, with the source's IDs reserved", async () => {
  await using source = await startRegistry();
  await using target = await startRegistry();
  await source.send("POST", "/subjects/a/versions", named("A"));
  const contents = await readSourceRegistry((path) => source.send("GET", path));
  let writes = 0;
  await assertRejects(
    () =>
      importRegistry({
        change: (compute) =>
          writes++ === 0 ? target.registry.change(compute) : Promise.reject(new Error("killed")),
      }, contents),
    Error,
    "killed",
  );
  assertEquals((await target.send("POST", "/subjects/b/versions", named("B"))).id, 2);
  assertEquals((await target.importFrom(source.url)).code, 0);
});

Deno.test("schema import: authenticates to a registry without contexts or paging, and canonicalizes its text", async () => {
  await using target = await startRegistry();
  const bodies: Record<string, unknown> = {
    "/subjects": ["a"],
    "/subjects/a/versions": [4],
    "/subjects/a/versions/4": { subject: "a", id: 100_001, schema: '{ "type": "string" }' },
  };
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url, headers }) => {
      if (headers.get("authorization") !== `Basic ${btoa("ann:secret")}`) {
        return new Response("", {
          status: 401,
        });
      }
      const body = bodies[new URL(url).pathname];
      return Response.json(body ?? {}, { status: body ? 200 : 404 });
    },
  );
  const url = `http://127.0.0.1:${server.addr.port}/`;
  assertStringIncludes((await target.importFrom(url)).err, "status 401. Pass --user");
  assertEquals((await target.importFrom(url, "--user", "ann")).code, 2);
  const path = `${target.directory}/password`;
  await Deno.writeTextFile(path, "secret\n");
  assertEquals((await target.importFrom(url, "--user", "ann", "--password-file", path)).code, 0);
  assertEquals((await target.contents()).map(({ id, version, text }) => [id, version, text]), [[
    100_001,
    4,
    '"string"',
  ]]);
});

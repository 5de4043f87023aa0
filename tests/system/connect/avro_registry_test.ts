/** AvroConverter with `schema.registry.url`, against a node's registry and against servers that misbehave. */
import type { RawConfig } from "../../../connect/config/config_def.ts";
import { avroConverter } from "../../../connect/converters/avro/avro_converter.ts";
import { DataError, FatalError, RetriableError } from "../../../connect/data/errors.ts";
import { STRING } from "../../../connect/data/schema.ts";
import { Struct } from "../../../connect/data/value.ts";
import type { PluginContext } from "../../../connect/plugins/plugin.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { REGISTRY } from "../../../services/registry/mount.ts";
import { TestBroker } from "../../support/test_broker.ts";

const open = (url: string, config: RawConfig = {}) =>
  avroConverter.create({ "schema.registry.url": url, ...config }, "value", {} as PluginContext);

const encode = async (url: string, config: RawConfig = {}) =>
  await open(url, config).encode("t", STRING, "a");

function serve(handler: (request: Request) => Response) {
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handler);
  const url = `http://127.0.0.1:${server.addr.port}`;
  return { url, [Symbol.asyncDispose]: () => server.shutdown() };
}

Deno.test("AvroConverter: registers, looks up and resolves references over the REST API", async () => {
  await using node = await TestBroker.start({}, { httpAddress: "127.0.0.1:0", mounts: [REGISTRY] });
  const url = `${node.broker.httpUrl}/registry/`;
  const bytes = (await encode(url, { "normalize.schemas": "true" }))!;
  assertEquals(await encode(url, { "auto.register.schemas": "false" }), bytes);
  assertEquals(await open(url).decode("t", bytes), {
    schema: { ...STRING, version: 1 },
    value: "a",
  });
  const { guid } = await (await fetch(`${url}subjects/t-value/versions/1`)).json();
  for (
    const header of [bytes.subarray(0, 5), Uint8Array.fromHex(`01${guid.replaceAll("-", "")}`)]
  ) {
    assertEquals(
      await open(url).decode("t", bytes.subarray(5), header),
      await open(url).decode("t", bytes),
    );
  }
  const incompatible = async () => await open(url).encode("t", { ...STRING, type: "int32" }, 1);
  await assertRejects(incompatible, DataError, "incompatible");
  const unknown = async () => await open(url).decode("t", Uint8Array.of(0, 0, 0, 9, 9));
  await assertRejects(unknown, DataError, "schema 2313 not found");

  const dashed = { type: "struct", optional: false, name: "my-db.Value", fields: [] } as const;
  const encodeDashed = async (config: RawConfig) =>
    await open(url, config).encode("dashed", dashed, new Struct(dashed, []));
  await assertRejects(() => encodeDashed({}), DataError, "scrub.invalid.names=true");
  await encodeDashed({ "scrub.invalid.names": "true" });

  const register = async (name: string, type: string, references: object[]) => {
    const schema = JSON.stringify({ type: "record", name, fields: [{ name: "f", type }] });
    const response = await fetch(`${url}subjects/${name}/versions`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ schema, references }),
    });
    return (await response.json()).id as number;
  };
  await register("A", "int", []);
  await register("B", "A", [{ name: "A", subject: "A", version: 1 }]);
  const id = await register("C", "B", [{ name: "B", subject: "B", version: 1 }]);
  const { value } = await open(url).decode("t", Uint8Array.of(0, 0, 0, 0, id, 14));
  assertEquals((((value as Struct).get("f") as Struct).get("f") as Struct).values, [7]);
});

Deno.test("AvroConverter: sends credentials from the URL, basic.auth.user.info or a token", async () => {
  const received: (string | null)[] = [];
  await using registry = serve(({ headers }) => {
    received.push(headers.get("authorization"));
    return Response.json({ id: 1 });
  });
  await encode(registry.url.replace("//", "//u:p%40@"));
  await encode(registry.url, {
    "basic.auth.credentials.source": "USER_INFO",
    "basic.auth.user.info": "a:b",
  });
  await encode(registry.url, { "bearer.auth.token": "t" });
  await encode(registry.url);
  assertEquals(received, [`Basic ${btoa("u:p@")}`, `Basic ${btoa("a:b")}`, "Bearer t", null]);
});

Deno.test("AvroConverter: a failure that affects every record is never a DataError", async () => {
  let response: Response;
  await using registry = serve(() => response);
  const cases = [
    [Response.json({ error_code: 401, message: "Unauthorized" }, { status: 401 }), FatalError],
    [Response.json({ error_code: 404, message: "Not Found" }, { status: 404 }), FatalError],
    [new Response("<html>"), FatalError],
    [new Response("Bad Gateway", { status: 502 }), RetriableError],
  ] as const;
  for (const [given, errorClass] of cases) {
    response = given;
    await assertRejects(() => encode(registry.url), errorClass);
  }
});

Deno.test("AvroConverter: an unreachable registry fails over, or points to the built-in one", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const closing = (async () => {
    for await (const connection of listener) connection.close();
  })();
  await using working = serve(() => Response.json({ id: 1 }));
  const broken = `http://u:secret@127.0.0.1:${listener.addr.port}`;
  try {
    assertEquals((await encode(`${broken},${working.url}`))!.toHex(), "00000000010261");
    const advice = "built-in registry, remove value.converter.schema.registry.url";
    const { message } = await assertRejects(() => encode(broken), RetriableError, advice);
    assertEquals(message.includes("secret"), false);
    const [problem] = await avroConverter.validate!({ "schema.registry.url": broken }, "value");
    assertEquals([problem.key, problem.severity], ["schema.registry.url", "warning"]);
    assertStringIncludes(problem.message, advice);
    assertEquals(
      await avroConverter.validate!({ "schema.registry.url": working.url }, "value"),
      [],
    );
  } finally {
    listener.close();
    await closing;
  }
});

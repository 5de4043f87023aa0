import { RegistryClient } from "../../../client/schema_registry/registry_client.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { FatalError, registryError } from "../../data/errors.ts";
import { STRING } from "../../data/schema.ts";
import type { PluginContext, SchemaRegistry } from "../../plugins/plugin.ts";
import { avroConverter } from "./avro_converter.ts";

async function encodeWith(ruleSet: object): Promise<Uint8Array | null> {
  const response = { status: 200, body: JSON.stringify({ id: 1, schema: '"string"', ruleSet }) };
  const registry: SchemaRegistry = new RegistryClient(
    () => Promise.resolve(response),
    registryError,
  );
  const config = { "auto.register.schemas": "false", "use.latest.version": "true" };
  const converter = avroConverter.create(config, "value", { registry } as PluginContext);
  return await converter.encode("t", STRING, "a");
}

Deno.test("AvroConverter: writes no plaintext with a schema that has an encryption rule", async () => {
  await assertRejects(() => encodeWith({ domainRules: [{ type: "ENCRYPT" }] }), FatalError);
  await assertRejects(
    () => encodeWith({ encodingRules: [{ type: "ENCRYPT_PAYLOAD" }] }),
    FatalError,
  );
  const domainRules = [{ type: "CEL" }, { type: "ENCRYPT", disabled: true }];
  assertEquals((await encodeWith({ domainRules }))?.toHex(), "00000000010261");
});

import { assertEquals, assertRejects, assertStringIncludes } from "../../lib/testing/assert.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { CHART, HELM, run } from "./tools.ts";

async function helm(command: string, values: object): Promise<string> {
  await HELM.install();
  const input = JSON.stringify({ image: { repository: "takhin" }, ...values });
  return await run([HELM.program("helm"), ...command.split(" "), CHART, "--values=-"], input);
}

async function serverConfig(values: object): Promise<Record<string, unknown>> {
  const manifest = await helm("template takhin --show-only=templates/configmap.yaml", values);
  const { data } = parseYaml(manifest) as { data: Record<string, string> };
  return parseYaml(data["server.yaml"]) as Record<string, unknown>;
}

HELM.test("Helm chart: passes helm lint with and without the optional features", async () => {
  const secret = { existingSecret: "secret" };
  for (const values of [{}, { tls: secret, auth: secret, rack: { nodeLabel: "zone" } }]) {
    assertStringIncludes(await helm("lint --strict", values), "0 chart(s) failed");
  }
});

HELM.test("Helm chart: config values reach the node unchanged, and override the defaults", async () => {
  const config = {
    "log.retention.ms": 604_800_000,
    "auto.create.topics.enable": false,
    "num.partitions": 0,
    "min.insync.replicas": 1,
    "takhin.mask.fields": 'a: "b" # c\n{{ d }}',
  };
  const rendered = await serverConfig({ config });
  for (const [key, value] of Object.entries(config)) {
    assertEquals(rendered[key], String(value), key);
  }
});

HELM.test("Helm chart: adding brokers does not change the configuration", async () => {
  assertEquals(await serverConfig({ replicas: 5 }), await serverConfig({}));
});

HELM.test("Helm chart: Kafka Connect gets port 8083 unless the config decides otherwise", async () => {
  const key = "takhin.connect.address";
  const cases: [values: object, address: string | undefined, ports: number][] = [
    [{}, "0.0.0.0:8083", 2],
    [{ tls: { existingSecret: "secret" } }, "https://0.0.0.0:8083", 2],
    [{ config: { [key]: "" } }, "", 0],
    [{ config: { "takhin.grpc.address": "0.0.0.0:8083" } }, undefined, 0],
  ];
  for (const [values, address, ports] of cases) {
    const manifests = await helm("template takhin", values);
    const count = manifests.match(/name: connect, \w+: 8083/g)?.length ?? 0;
    assertEquals([(await serverConfig(values))[key], count], [address, ports]);
  }
});

HELM.test("Helm chart: invalid values are rejected with the fix", async () => {
  const cases: [object, string][] = [
    [{ image: {} }, "image.repository is required"],
    [{ replicas: 1 }, "set both to 1"],
    [{ config: { "listeners": "PLAINTEXT://:9092" } }, "the chart sets listeners"],
    [{ auth: { existingSecret: "a" } }, "set tls.existingSecret, or auth.allowPlaintext"],
    [
      { auth: { existingSecret: "a", allowPlaintext: true }, config: { "super.users": "User:x" } },
      "sets super.users",
    ],
    // A misspelled key must not leave the cluster unsecured.
    [{ auth: { enabled: true } }, "enabled"],
  ];
  for (const [values, message] of cases) {
    await assertRejects(() => helm("template takhin", values), Error, message);
  }
});

HELM.test("Helm chart: auth without tls warns if it is allowed, and can still be upgraded", async () => {
  const auth = { existingSecret: "a" };
  const allowed = { auth: { ...auth, allowPlaintext: true } };
  assertStringIncludes(await helm("install takhin --dry-run=client", allowed), "TLS is off");
  assertStringIncludes(await helm("template takhin --is-upgrade", { auth }), "SASL_PLAINTEXT");
});

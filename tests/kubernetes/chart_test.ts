import { existsSync } from "node:fs";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../lib/testing/assert.ts";
import { Container, helm, podConfig, podTemplate } from "./rendered_chart.ts";
import { HELM } from "./tools.ts";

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
    "broker.expanded.by.kubernetes": "$(POD_NAME) $$ $$$(POD_NAME) ${env:A} $",
  };
  const rendered = await podConfig({ config });
  for (const [key, value] of Object.entries(config)) {
    assertEquals(rendered[key], String(value), key);
  }
});

HELM.test("Helm chart: adding brokers or enlarging volumes restarts no pod", async () => {
  assertEquals(await podTemplate({ replicas: 5, storage: { size: "1Ti" } }), await podTemplate({}));
});

HELM.test("Helm chart: a pod mounts no ConfigMap that another revision could change", async () => {
  const { volumes } = (await podTemplate({ rack: { nodeLabel: "zone" } })).spec;
  assertEquals(volumes.filter((volume) => volume.configMap !== undefined), []);
});

HELM.test("Helm chart: helm template is repeatable, and has the cluster ID of earlier charts", async () => {
  const manifests = await helm("template takhin --namespace streaming", {});
  assertEquals(await helm("template takhin --namespace streaming", {}), manifests);
  assertStringIncludes(manifests, 'clusterId: "36c8041dc2a43204217aeA"');
  const clusterId = "q1Sh-9_ISia_zwGINzRvyQ";
  assertEquals((await podConfig({ clusterId }))["cluster.id"], clusterId);
});

/** It records the commands that would have run. */
const RECORDING_TAKHIN = 'echo "$1" >>commands';

HELM.test("Helm chart: a held pod gets its configuration but no node, and stops without waiting", async () => {
  for (const heldPods of ["takhin-1", "takhin-0,takhin-1", "takhin-0, takhin-1\n"]) {
    await using container = await Container.create({}, {
      takhin: RECORDING_TAKHIN,
      sleep: "exec tail -f /dev/null --pid=$PPID",
    });
    const process = container.start(heldPods);
    const stdout = process.stdout.getReader();
    assertStringIncludes(new TextDecoder().decode((await stdout.read()).value), "this pod is held");
    assertEquals(existsSync(container.root.join("server.yaml")), true);
    assertEquals(await container.preStop(), 0);
    process.kill("SIGTERM");
    assertEquals((await process.status).code, 0);
    await Promise.all([stdout.cancel(), process.stderr.cancel()]);
    assertEquals(existsSync(container.root.join("commands")), false);
  }
});

HELM.test("Helm chart: a pod that is not listed as held starts, also after it was held", async () => {
  for (const heldPods of [undefined, "", "takhin-10,other-takhin-1"]) {
    await using container = await Container.create({}, { takhin: RECORDING_TAKHIN });
    await Deno.writeTextFile(container.root.join("held"), "");
    await container.start(heldPods).output();
    assertEquals(await Deno.readTextFile(container.root.join("commands")), "start\n");
    assertEquals(existsSync(container.root.join("held")), false);
  }
});

HELM.test("Helm chart: the preStop hook waits for the other nodes, unless the release is uninstalled", async () => {
  const TIMED_OUT = 7;
  // The wait ends only after the hook has looked up a name and slept.
  const takhin = `until [ -e slept ]; do /bin/sleep 0.01; done; exit ${TIMED_OUT}`;
  const cases = [
    { label: "installed", getent: "true", code: TIMED_OUT },
    { label: "DNS outage", getent: "false", code: TIMED_OUT },
    { label: "uninstalled", getent: '[ "$2" = kubernetes.default.svc.cluster.local. ]', code: 0 },
  ];
  for (const { label, getent, code } of cases) {
    await using container = await Container.create({}, { takhin, getent, sleep: "touch slept" });
    assertEquals(await container.preStop(), code, label);
  }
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
    assertEquals([(await podConfig(values))[key], count], [address, ports]);
  }
});

HELM.test("Helm chart: nodes and commands use the trust bundle instead of the Secret's ca.crt", async () => {
  const locations = async (tls: object) => {
    const manifests = await helm("template takhin", { tls: { existingSecret: "tls", ...tls } });
    return manifests.match(/\/etc\/takhin\/\w+\/ca\.crt/g);
  };
  // `helm upgrade --reuse-values` from an earlier chart has no defaults for the bundle.
  for (const tls of [{}, { trustBundle: null }]) {
    assertEquals(await locations(tls), Array(2).fill("/etc/takhin/tls/ca.crt"));
  }
  for (const kind of ["configMap", "secret"]) {
    const tls = { existingSecret: "tls", trustBundle: { [kind]: "cas", key: "bundle.pem" } };
    assertEquals(await locations(tls), Array(2).fill("/etc/takhin/trust/ca.crt"));
    const { volumes, containers: [{ volumeMounts }] } = (await podTemplate({ tls })).spec;
    const named = (all: readonly { name: string }[]): unknown =>
      all.find(({ name }) => name === "trust-bundle");
    const source = { name: "cas", items: [{ key: "bundle.pem", path: "ca.crt" }] };
    assertEquals(named(volumes), {
      name: "trust-bundle",
      projected: { sources: [{ [kind]: source }] },
    });
    // The kubelet never updates a file that is mounted with a subPath.
    assertEquals(named(volumeMounts), {
      name: "trust-bundle",
      mountPath: "/etc/takhin/trust",
      readOnly: "true",
    });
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
    [{ tls: { trustBundle: { configMap: "a" } } }, "requires tls.existingSecret"],
    [{ tls: { existingSecret: "a", trustBundle: { configMap: "b", secret: "c" } } }, "set either"],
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

HELM.test("Helm chart: a number is rendered exactly or rejected", async () => {
  const key = "log.retention.ms";
  const image = (tag: number) => ({ image: { repository: "takhin", tag } });
  for (
    const values of [{ config: { [key]: 2 ** 63 } }, { config: { [key]: -(2 ** 53) } }, image(1.1)]
  ) {
    await assertRejects(() => helm("template takhin", values), Error, "quote it");
  }
  const manifests = await helm(`template takhin --set=config.a=${2n ** 63n - 1n}`, image(20261229));
  assertStringIncludes(manifests, '\\"a\\": 9223372036854775807');
  assertStringIncludes(manifests, 'image: "takhin:20261229"');
});

HELM.test("Helm chart: fullnameOverride names every object and address", async () => {
  const manifests = await helm("template app", { fullnameOverride: "kafka" });
  assertStringIncludes(manifests, "0@kafka-0.kafka-pods.");
  assertEquals(manifests.includes("app-takhin"), false);
});

const SECURED = { tls: { existingSecret: "tls" }, auth: { existingSecret: "users" } };

HELM.test("Helm chart: only external.allowInsecure permits external access without TLS or authentication", async () => {
  const jaas = "listener.name.external.oauthbearer.sasl.jaas.config";
  const cases = [
    {},
    { tls: SECURED.tls },
    { auth: { ...SECURED.auth, allowPlaintext: true } },
    { ...SECURED, extraEnv: [{ name: "TAKHIN_LISTENER_SECURITY_PROTOCOL_MAP", value: "x" }] },
    { ...SECURED, config: { [jaas]: 'M required unsecuredLoginStringClaim_sub="a";' } },
  ];
  for (const values of cases) {
    const upgrade = () =>
      helm("template takhin --is-upgrade", { ...values, external: { enabled: true } });
    await assertRejects(upgrade, Error, "requires TLS and authentication");
  }
  const external = { enabled: true, allowInsecure: true };
  assertStringIncludes(
    await helm("install takhin --dry-run=client", { external }),
    "WARNING: The brokers",
  );
});

HELM.test("Helm chart: external values that cannot work are rejected with the fix", async () => {
  const cases: [object, string][] = [
    [{ type: "LoadBalancer" }, "needs its own address"],
    [{ type: "LoadBalancer", host: "kafka.example.org" }, "needs its own address"],
    [{ hosts: ["a", "b"] }, "add one for each broker"],
    [{ host: "a:9092" }, "does not match pattern"],
    [{ host: "a", trafficPolicy: "Local" }, "use Cluster"],
    [{ loadBalancerSourceRanges: ["192.0.2.0/24"] }, "no effect on a NodePort"],
  ];
  for (const [external, message] of cases) {
    const values = { ...SECURED, external: { enabled: true, ...external } };
    await assertRejects(() => helm("template takhin", values), Error, message);
  }
});

HELM.test("Helm chart: a broker advertises the address of its own Service", async () => {
  const annotations = { dns: "{host}" };
  const cases: [external: object, address: string, inService: string][] = [
    [{ host: "example.org" }, "example.org:30011", "nodePort: 30011"],
    [{ type: "LoadBalancer", host: "k{id}.test", annotations }, "k1.test:9095", '"dns": "k1.test"'],
    [
      { type: "LoadBalancer", hosts: ["a", "2001:db8::1", "c"], port: 443 },
      "[2001:db8::1]:443",
      "port: 443",
    ],
  ];
  for (const [external, address, inService] of cases) {
    const values = { ...SECURED, external: { enabled: true, ...external } };
    const manifests = await helm("template takhin", values);
    const config = await podConfig(values);
    assertEquals(config["advertised.listeners"].split(",").at(-1), `EXTERNAL://${address}`);
    assertStringIncludes(config["listener.security.protocol.map"], "EXTERNAL:SASL_SSL");
    const service = manifests.split("\n---\n").find((each) => each.includes("pod-name: takhin-1"))!;
    assertStringIncludes(service, inService);
  }
});

/** Kafka hides these too, but they are public. */
const CERTIFICATE_KEYS = ["ssl.keystore.certificate.chain", "ssl.truststore.certificates"];
const JAAS = "listener.name.client.plain.sasl.jaas.config";

HELM.test("Helm chart: a literal secret is rejected without being quoted, and the error names the fix", async () => {
  // The chart sets initial.users itself.
  const exempt = [...CERTIFICATE_KEYS, "sasl.jaas.config", "initial.users"];
  const keys = Object.keys(BROKER_CONFIGS)
    .filter((key) => brokerConfigKey(key)!.type === "password" && !exempt.includes(key));
  const cases = [
    ...keys.map((key) => [key, "hunter2"]),
    ["listener.name.client.ssl.key.password", "${env:A}hunter2"],
    ["takhin.encryption.keys", "a=${env:A},b=hunter2="],
    ["rsm.config.storage.aws.secret.access.key", "hunter2"],
    ["takhin.remote.endpoint", "https://user:hunter2@example.org"],
    [JAAS, 'M required user_a="${env:A}" user_b="hunter2";'],
    [JAAS, "M required username=a password = hunter2;"],
    [JAAS, "M required clientSecret='hunter2';"],
    [JAAS, 'M required "user_a b"="hunter2";'],
    [JAAS, 'M required oauth.access.token="hunter2";'],
  ];
  for (const [key, value] of cases) {
    const render = () => helm("template takhin", { config: { [key]: value } });
    const { message } = await assertRejects(render, Error, "${env:NAME}", key);
    assertEquals([message.includes(key), message.includes("hunter2")], [true, false], message);
  }
});

HELM.test("Helm chart: references to secrets, and configs that have none, are accepted", async () => {
  const managed = await podConfig({});
  const publicKeys = Object.keys(BROKER_CONFIGS).filter((key) =>
    brokerConfigKey(key)!.type !== "password" && !(key in managed) &&
    !/^(broker\.(id|rack)|log\.dirs?)$/.test(key)
  );
  const config = {
    ...Object.fromEntries([...publicKeys, ...CERTIFICATE_KEYS].map((key) => [key, "a"])),
    "delegation.token.secret.key": "${env:TOKEN_KEY}",
    "ssl.key.password": "",
    "ssl.keystore.password": "${dir:/etc/secrets:password}",
    "takhin.encryption.keys": "a=${env:A}, b=${env:B}",
    "takhin.remote.endpoint": "https://example.org:9000/a@b",
    "sasl.jaas.config": "${env:JAAS}",
    [JAAS]: 'M required username="a" password="${env:A}" user_a=${env:A};',
    "listener.name.client.gssapi.sasl.jaas.config": 'M required principal="user_a" useKeyTab=true;',
    "listener.name.client.oauthbearer.sasl.jaas.config":
      'M required oauth.check.access.token.type="false" oauth.server.bearer.token.location="/t";',
  };
  assertEquals((await podConfig({ config }))[JAAS], config[JAAS]);
});

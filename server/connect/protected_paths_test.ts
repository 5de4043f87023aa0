import { pathToFileURL } from "node:url";
import { BrokerConfig } from "../../config/broker_config.ts";
import { accessTo, resolveLinks } from "../../connect/config/file_access.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { nodeConfigs } from "../local_cluster/node_configs.ts";
import { connectorFileAccess, secretFileAccess } from "./protected_paths.ts";

/** Returns the files that a connector can use as a file or as a secret, if `root` is allowed for both. */
async function accessible(
  root: TemporaryDirectory,
  configs: Readonly<Record<string, string>>,
  files: readonly string[],
): Promise<string[]> {
  const config = new BrokerConfig(new Map(Object.entries({ ...allow(root), ...configs })));
  const allowed = new Set<string>();
  for (const access of [await connectorFileAccess(config), await secretFileAccess(config)]) {
    for (const file of files) {
      const verdict = await accessTo(await resolveLinks(root.join(file)), access);
      if (verdict === "allowed") allowed.add(file);
    }
  }
  return [...allowed];
}

function allow({ path }: TemporaryDirectory): Record<string, string> {
  return { "takhin.connect.file.dirs": path, "takhin.connect.secret.dirs": path };
}

/** Changing the real variables, such as HOME, would affect the tests that run in parallel. */
function withVariables(variables: Record<string, string>): Disposable {
  const { toObject } = Deno.env;
  Deno.env.toObject = () => variables;
  return {
    [Symbol.dispose]: () => {
      Deno.env.toObject = toObject;
    },
  };
}

Deno.test("protected paths: files that a JAAS entry or a file: URL names are inaccessible", async () => {
  await using root = await TemporaryDirectory.create();
  // The file lacks its last brace, as it may while it is being edited.
  await Deno.writeTextFile(
    root.join("jaas"),
    `KafkaServer { Krb5LoginModule required keyTab="${root.join("a.keytab")}"
      ticketCache="FILE:${root.join("tickets")}" principal="${root.join("input")}";`,
  );
  const configs = {
    "java.security.auth.login.config": root.join("jaas"),
    "listener.name.x.gssapi.sasl.jaas.config": `M required keyTab="${root.join("b.keytab")}";`,
    "sasl.jaas.config": `M required oauth.ssl.truststore.location="${root.join("trust")}"
      oauth.jwks.endpoint.uri="${pathToFileURL(root.join("jwks"))}";`,
    "sasl.oauthbearer.token.endpoint.url": pathToFileURL(root.join("a token")).href,
    "takhin.audit.log": root.join("audit.log"),
    "takhin.connect.protected.paths": root.join("listed"),
  };
  const files = ["jaas", "a.keytab", "b.keytab", "tickets", "trust", "jwks", "a token", "listed/a"];
  assertEquals(
    await accessible(root, configs, [...files, "audit.log.2", "input", "input.1"]),
    ["input", "input.1"],
  );
});

Deno.test("protected paths: a node of a local cluster also protects the files of the others", async () => {
  await using root = await TemporaryDirectory.create();
  const [{ configs }] = nodeConfigs(
    { ...allow(root), "log.dirs": root.join("data"), "takhin.audit.log": root.join("audit.log") },
    {
      count: 2,
      voters: 1,
      clusterId: "MkU3OEVBNTcwNTJENDM2Qg",
      host: "h",
      credential: { username: "u", password: "p" },
    },
  );
  const files = ["data/node-2/meta.properties", "data/node-1.properties", "node-2/audit.log"];
  assertEquals(await accessible(root, configs, [...files, "input"]), ["input"]);
});

Deno.test("protected paths: the environment of a process is inaccessible", {
  ignore: Deno.build.os === "windows", // Windows has no /proc.
}, async () => {
  const config = new BrokerConfig(new Map([["takhin.connect.secret.dirs", "/"]]));
  assertEquals(await accessTo("/proc/1/environ", await secretFileAccess(config)), "protected");
});

Deno.test("protected paths: AWS credentials and CLI profiles are inaccessible, as are the files that they name", async () => {
  await using root = await TemporaryDirectory.create();
  const names = [
    "AWS_SHARED_CREDENTIALS_FILE",
    "AWS_CONFIG_FILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
  ];
  using _ = withVariables(
    Object.fromEntries(
      [...names, "HOME", "XDG_CONFIG_HOME"].map((name) => [name, root.join(name)]),
    ),
  );
  await Deno.writeTextFile(
    root.join(names[1]),
    `web_identity_token_file = ${root.join("token")}\r\n`,
  );
  await Deno.writeTextFile(root.join("linked"), `ssl.keystore.location=${root.join("keystore")}`);
  await Deno.mkdir(root.join("XDG_CONFIG_HOME/takhin/profiles"), { recursive: true });
  await Deno.symlink(
    root.join("linked"),
    root.join("XDG_CONFIG_HOME/takhin/profiles/pod.properties"),
  );
  const defaults = [
    "HOME/.aws/credentials",
    "HOME/.aws/sso/cache/a",
    "HOME/.config/takhin/profiles/a",
  ];
  const files = [...names, ...defaults, "token", "linked", "keystore", "HOME/input"];
  assertEquals(await accessible(root, {}, files), ["HOME/input"]);
});

Deno.test("protected paths: a cloud's credentials are inaccessible if the node's store is there", async () => {
  await using root = await TemporaryDirectory.create();
  using _ = withVariables({
    GOOGLE_APPLICATION_CREDENTIALS: root.join("google.json"),
    AZURE_FEDERATED_TOKEN_FILE: root.join("azure-token"),
  });
  const federation = { credential_source: { file: root.join("google-token") } };
  await Deno.writeTextFile(root.join("google.json"), JSON.stringify(federation));
  const files = ["google.json", "google-token", "azure-token"];
  const accessibleWith = (url: string) => accessible(root, { "takhin.remote.url": url }, files);
  assertEquals(await accessibleWith("gs://logs"), ["azure-token"]);
  assertEquals(await accessibleWith("az://logs"), ["google.json", "google-token"]);
});

import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../../testing/assert.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { RELOAD_INTERVAL_MS } from "../http/renewed_credentials.ts";
import { StoreError } from "../object_store.ts";
import { assertFails } from "../testing/store_suite.ts";
import { credentialSource, renewedAwsCredentials } from "./credentials.ts";

const HOUR_MS = 3_600_000;

Deno.test("credentials: the variables must be complete and valid", async () => {
  const from = (variables: Record<string, string>) =>
    credentialSource((name) => variables[name], "us-east-1", new ManualClock());
  const keys = { AWS_ACCESS_KEY_ID: "id\n", AWS_SECRET_ACCESS_KEY: "secret" };
  assertEquals(await from({ ...keys, AWS_SESSION_TOKEN: "token" }).get(), {
    accessKeyId: "id",
    secretAccessKey: "secret",
    sessionToken: "token",
  });
  assertThrows(() => from({ AWS_ACCESS_KEY_ID: "id" }), StoreError, "set both or neither");
  assertThrows(() => from({ ...keys, AWS_SESSION_TOKEN: "a\nb" }), StoreError, "whitespace");
});

Deno.test("credentials: a source that fails is misconfigured, unless it has worked before", async () => {
  const clock = new ManualClock();
  let isDown = true;
  const source = renewedAwsCredentials(() => {
    if (isDown) return Promise.reject(new Error("source is down"));
    const expiration = new Date(clock.now() + HOUR_MS);
    return Promise.resolve({ accessKeyId: "id", secretAccessKey: "secret", expiration });
  }, clock);
  await assertFails(source.get(), "misconfigured", "source is down");
  isDown = false;
  assertEquals((await source.get()).accessKeyId, "id");
  isDown = true;
  clock.advance(HOUR_MS);
  await assertFails(source.get(), "unavailable", "source is down");
});

/** Plays STS, the container credentials endpoint and S3, which rejects the first container token. */
function startMock(signers: string[]): Deno.HttpServer<Deno.NetAddr> {
  const Expiration = new Date(Date.now() + HOUR_MS).toISOString();
  let issued = 0;
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const { url, headers } = request;
    if (url.endsWith("/container")) {
      const AccessKeyId = `container-${++issued}`;
      return Response.json({ AccessKeyId, SecretAccessKey: "s", Token: "t", Expiration });
    }
    if ((await request.text()).includes("WebIdentityToken=made-up-jwt")) {
      return new Response(
        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>" +
          "<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey>" +
          `<SessionToken>t</SessionToken><Expiration>${Expiration}</Expiration>` +
          "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
      );
    }
    const id = /Credential=([^/]+)/.exec(headers.get("authorization") ?? "")?.[1];
    signers.push(`${id} ${headers.get("x-amz-security-token")}`);
    const [code, status] = id === "container-1" ? ["ExpiredToken", 400] : ["NoSuchKey", 404];
    return new Response(`<Error><Code>${code}</Code></Error>`, { status });
  });
}

Deno.test("credentials: a worker loads them from a profile, a container and web identity", async () => {
  await using home = await TemporaryDirectory.create();
  const signers: string[] = [];
  await using mock = startMock(signers);
  const endpoint = `http://127.0.0.1:${mock.addr.port}`;
  const profile = "[default]\naws_access_key_id = profile\naws_secret_access_key = s\n";
  await Deno.writeTextFile(home.join("profile"), profile);
  await Deno.writeTextFile(home.join("jwt"), "made-up-jwt");
  const sources = [
    {},
    { AWS_SHARED_CREDENTIALS_FILE: home.join("profile") },
    { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/container` },
    { AWS_WEB_IDENTITY_TOKEN_FILE: home.join("jwt"), AWS_ROLE_ARN: "arn:aws:iam::1:role/made-up" },
  ];
  const worker = `
    import { S3Store } from "${import.meta.resolve("./s3_store.ts")}";
    import { ManualClock } from "${import.meta.resolve("../../testing/manual_clock.ts")}";
    const location = { bucket: "logs", prefix: "", endpoint: "${endpoint}", region: null };
    for (const variables of ${JSON.stringify(sources)}) {
      for (const [name, value] of Object.entries(variables)) Deno.env.set(name, value);
      const clock = new ManualClock(Date.now());
      const store = new S3Store(location, { clock });
      for (let attempt = 0; attempt < 2; attempt++, clock.advance(${RELOAD_INTERVAL_MS})) {
        await store.get("a").catch((error) => console.log(error.failure, error.message));
      }
      for (const name of Object.keys(variables)) Deno.env.delete(name);
    }
    close();`;
  const url = JSON.stringify(`data:text/javascript,${encodeURIComponent(worker)}`);
  // The child must not see the credentials of the user who runs the tests.
  const inherited = Object.entries(Deno.env.toObject()).filter(([name]) =>
    !/^(AWS_|DENO_COVERAGE_DIR$)/.test(name)
  );
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "eval",
      "--no-check",
      `
      Deno.env.set("HOME", ${JSON.stringify(home.path)});
      new Worker(${url}, { type: "module" });`,
    ],
    clearEnv: true,
    env: {
      ...Object.fromEntries(inherited),
      AWS_EC2_METADATA_DISABLED: "true",
      AWS_ENDPOINT_URL: endpoint,
    },
  }).output();
  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  assertEquals(
    signers,
    ["profile null", "profile null", "container-1 t", "container-2 t", "web t", "web t"],
    output,
  );
  assertStringIncludes(output, "misconfigured failed to load AWS credentials");
  assertStringIncludes(output, "unavailable GET s3://logs/a failed: the session token has expired");
});

/** Tests the store of Azure Blob Storage against Azurite. */
import {
  AZURE_ACCOUNT,
  AZURE_KEY,
  loadAzureSdk,
  startAzurite,
} from "../../../tests/support/emulators/azurite.ts";
import { EMULATORS, emulatorTest } from "../../../tests/support/emulators/emulators.ts";
import { runText } from "../../../tests/support/processes/run.ts";
import type { StoreServer } from "../../../tests/support/emulators/store_server.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { assert, assertEquals, assertStringIncludes } from "../../testing/assert.ts";
import { altNames, authority, certificate } from "../../testing/certificates.ts";
import type { RequestObserver } from "../object_store.ts";
import {
  assertFails,
  assertMisconfigured,
  listAll,
  STORE_CASES,
  type StoreFixture,
  utf8,
} from "../testing/store_suite.ts";
import { AzureStore } from "./azure_store.ts";

const PAGE_ITEMS_MAX = 10;
const HOUR_MS = 3_600_000;
const TOKEN_LIFETIME_SECONDS = 3600;

interface Overrides {
  readonly bucket?: string;
  readonly prefix?: string;
  readonly observer?: RequestObserver;
  readonly variables?: Readonly<Record<string, string>>;
}

type Connect = (overrides?: Overrides) => AzureStore;

interface BlobSdk {
  StorageSharedKeyCredential: new (account: string, key: string) => object;
  ContainerSASPermissions: { parse(letters: string): object };
  generateBlobSASQueryParameters(values: object, credential: object): { toString(): string };
}

function connector(server: StoreServer, stack: DisposableStack): Connect {
  return ({ bucket = server.bucket, prefix = "", observer, variables } = {}) => {
    const env = (name: string) => ({ ...server.env, ...variables })[name];
    const location = { bucket, prefix, endpoint: server.endpoint };
    const store = new AzureStore(location, { env, observer, pageItemsMax: PAGE_ITEMS_MAX });
    return stack.adopt(store, () => store.close());
  };
}

async function sasToken(container: string, letters: string, lifetimeMs = HOUR_MS): Promise<string> {
  const sdk = await loadAzureSdk<BlobSdk>("@azure/storage-blob");
  const values = {
    containerName: container,
    permissions: sdk.ContainerSASPermissions.parse(letters),
    expiresOn: new Date(Date.now() + lifetimeMs),
  };
  const credential = new sdk.StorageSharedKeyCredential(AZURE_ACCOUNT, AZURE_KEY);
  return sdk.generateBlobSASQueryParameters(values, credential).toString();
}

function connectWithSas(connect: Connect, token: string): AzureStore {
  const variables = { AZURE_STORAGE_KEY: "", AZURE_STORAGE_SAS_TOKEN: token };
  return connect({ prefix: "sas/", variables });
}

const REQUEST_BY_PERMISSION: Readonly<Record<string, (store: AzureStore) => Promise<unknown>>> = {
  read: (store) => store.get("a"),
  write: (store) => store.put("a", utf8("x")),
  delete: (store) => store.delete(["a"]),
  list: (store) => store.list(""),
};

async function checkSasTokens({ bucket }: StoreServer, connect: Connect): Promise<void> {
  const token = await sasToken(bucket, "rwdl");
  // The Azure portal shows some tokens with a question mark.
  for (const variant of [token, `?${token}`]) {
    const store = connectWithSas(connect, variant);
    const version = await store.put("a b+c", utf8("1"), { condition: { version: null } });
    await store.put("a b+c", utf8("2"), { condition: { version } });
    assertEquals((await store.get("a b+c"))?.bytes, utf8("2"));
    await store.delete(await listAll(store));
    assertEquals(await listAll(store), []);
  }
  for (const [permission, request] of Object.entries(REQUEST_BY_PERMISSION)) {
    const limited = await sasToken(bucket, "rwdl".replace(permission[0], ""));
    const message = await assertFails(request(connectWithSas(connect, limited)), "misconfigured");
    assertStringIncludes(message, `lacks the ${permission} `);
    const signature = new URLSearchParams(limited).get("sig")!;
    assert(!message.includes(signature) && !message.includes("sig="), message);
  }
  const expired = await sasToken(bucket, "rwdl", -HOUR_MS);
  await assertMisconfigured(connectWithSas(connect, expired), "expired");
}

emulatorTest(EMULATORS.azure, "Azure store on Azurite", async (test) => {
  await using server = await startAzurite();
  using stack = new DisposableStack();
  const connect = connector(server, stack);
  for (const [index, [name, run]] of Object.entries(STORE_CASES).entries()) {
    const fixture: StoreFixture = {
      connect: (observer) => connect({ prefix: `case ${index}/store/`, observer }),
      pageItemsMax: PAGE_ITEMS_MAX,
      statuses: { created: 201, alreadyExists: 409, deleted: 202 },
    };
    await test.step(name, () => run(fixture));
  }
  await test.step("an incorrect key is named", () => {
    const variables = { AZURE_STORAGE_KEY: btoa("made-up-other") };
    return assertMisconfigured(connect({ variables }), "AZURE_STORAGE_KEY");
  });
  await test.step(
    "a missing container is named, and never looks like an empty store",
    () => assertMisconfigured(connect({ bucket: "absent" }), "container absent does not exist"),
  );
  await test.step(
    "a SAS token works, and its missing permission or expiry is named",
    () => checkSasTokens(server, connect),
  );
});

/** Runs in a new process, because Deno reads `DENO_CERT` at startup. Returns the output. */
async function roundTrip(server: StoreServer, variables: Record<string, string>): Promise<string> {
  const location = { url: server.url, endpoint: server.endpoint, region: null };
  const script = `
    import { openStore } from "${import.meta.resolve("../open_store.ts")}";
    const store = await openStore(${JSON.stringify(location)});
    await store.put("a", new TextEncoder().encode("stored"));
    console.log(new TextDecoder().decode((await store.get("a")).bytes));
    store.close();`;
  const env = { ...server.env, ...variables };
  const { stdout, stderr } = await runText([Deno.execPath(), "eval", script], { env });
  return (stdout || stderr).trim();
}

/** Like Entra ID, it issues the token for the resource in the requested scope. */
async function issueToken(request: Request, assertions: (string | null)[]): Promise<Response> {
  const form = new URLSearchParams(await request.text());
  assertions.push(form.get("client_assertion"));
  const nowSeconds = Math.floor(Date.now() / 1000);
  const claims = {
    iss: "https://sts.windows.net/tenant/",
    aud: form.get("scope")!.replace("/.default", ""),
    iat: nowSeconds,
    nbf: nowSeconds,
    exp: nowSeconds + TOKEN_LIFETIME_SECONDS,
  };
  const encode = (part: object) =>
    utf8(JSON.stringify(part)).toBase64({ alphabet: "base64url", omitPadding: true });
  return Response.json({
    token_type: "Bearer",
    access_token: `${encode({ alg: "none" })}.${encode(claims)}.`,
    expires_in: TOKEN_LIFETIME_SECONDS,
  });
}

emulatorTest(EMULATORS.azure, "Azure store over TLS: workload identity is accepted", async () => {
  const issuer = authority({ name: "test CA" });
  const { key, pem } = certificate({ name: "azure", issuer, extensions: [altNames("127.0.0.1")] });
  await using server = await startAzurite({
    tls: { key, certificate: pem, authority: issuer.pem },
  });
  await using directory = await TemporaryDirectory.create();
  await Deno.writeTextFile(directory.join("token"), "made-up-assertion");
  const assertions: (string | null)[] = [];
  await using entra = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => issueToken(request, assertions),
  );
  const identity = {
    AZURE_STORAGE_KEY: "",
    AZURE_TENANT_ID: "tenant",
    AZURE_CLIENT_ID: "client",
    AZURE_FEDERATED_TOKEN_FILE: directory.join("token"),
    AZURE_AUTHORITY_HOST: `http://127.0.0.1:${entra.addr.port}/`,
  };
  assertEquals(await roundTrip(server, identity), "stored");
  assertEquals(assertions, ["made-up-assertion"]);
  await Deno.writeTextFile(directory.join("other.pem"), authority({ name: "other CA" }).pem);
  const untrusted = await roundTrip(server, { DENO_CERT: directory.join("other.pem") });
  assertStringIncludes(untrusted, "certificate");
});

import {
  assert,
  assertEquals,
  assertMatch,
  assertStringIncludes,
  assertThrows,
} from "../../testing/assert.ts";
import { ManualClock } from "../../testing/manual_clock.ts";
import { RELOAD_INTERVAL_MS, RENEW_BEFORE_EXPIRY_MS } from "../http/renewed_credentials.ts";
import { type ObjectStore, StoreError } from "../object_store.ts";
import {
  ACCOUNT_KEY,
  azureError,
  type ScriptedAzure,
  scriptedAzure,
  type Variables,
  WITH_KEY,
} from "../testing/scripted_azure.ts";
import { reply } from "../testing/scripted_server.ts";
import { assertFails, utf8 } from "../testing/store_suite.ts";
import { azureCredentials } from "./credentials.ts";

const HOUR_MS = 3_600_000;
const START_MS = new ManualClock().now();

/** A renewal in the background needs a few round trips on loopback. */
const REQUESTS_MAX = 1000;

const SAS = "sp=rwdl&sv=2022-11-02&sr=c&sig=secret%2B%2F%3D";
const withSas = (token: string): Variables => ({ AZURE_STORAGE_SAS_TOKEN: token });

const withIdentity = (path: string): Variables => ({
  AZURE_FEDERATED_TOKEN_FILE: path,
  AZURE_TENANT_ID: "tenant",
  AZURE_CLIENT_ID: "client",
});

const json = (status: number, body: object) =>
  reply(status, JSON.stringify(body), "connection: close\r\n");

const entraToken = (value: string) => json(200, { access_token: value, expires_in: 3600 });

/** The metadata service returns a cached token with its original lifetime. */
const metadataToken = (value: string, expiryMs = START_MS + HOUR_MS) =>
  json(200, { access_token: value, expires_in: "86399", expires_on: String(expiryMs / 1000) });

function tokenFile(): Disposable & { readonly path: string } {
  const path = Deno.makeTempFileSync();
  Deno.writeTextFileSync(path, "secret-assertion\n");
  return { path, [Symbol.dispose]: () => Deno.removeSync(path) };
}

/** Sends a request, and returns its Authorization header. */
async function authorization({ store, account }: ScriptedAzure): Promise<string | undefined> {
  account.replies.push(reply(200));
  await store.get("a");
  return /^authorization: (.*)/m.exec(account.requests.at(-1)!)?.[1];
}

async function assertDenied(request: Promise<unknown>, text: string): Promise<void> {
  const message = await assertFails(request, "misconfigured", text);
  assert(!message.includes("secret"), message);
}

const SAS_FORMS = {
  "a query": SAS,
  "a leading question mark": `?${SAS}\n`,
  "a whole URL": `https://main.blob.example/logs?${SAS}`,
  "a signature that is not percent-encoded": decodeURIComponent(SAS),
};

for (const [name, token] of Object.entries(SAS_FORMS)) {
  Deno.test(`azure credentials: a SAS token is accepted with ${name}`, async () => {
    using azure = scriptedAzure([], { variables: withSas(token) });
    assertEquals(await authorization(azure), undefined);
    assertStringIncludes(azure.account.requests[0], `GET /main/logs/cluster/a?${SAS} HTTP`);
  });
}

const LOOPBACK = "http://127.0.0.1:1";
const PLAIN_HTTP = "http://main.blob.invalid";

interface InvalidSetup {
  readonly name: string;
  readonly variables: Variables;
  readonly text: string;
  readonly endpoint?: string;
  readonly usesMetadataService?: boolean;
}

const INVALID_SETUPS: readonly InvalidSetup[] = [
  { name: "an empty environment", variables: {}, text: "there are no Azure credentials" },
  {
    name: "a connection string as the key",
    variables: { AZURE_STORAGE_KEY: "AccountName=main;AccountKey=secret" },
    text: "not base64",
  },
  {
    name: "a key without an account",
    variables: WITH_KEY,
    endpoint: LOOPBACK,
    text: "set AZURE_STORAGE_ACCOUNT",
  },
  { name: "a SAS token that a shell has cut", variables: withSas("sp=rwdl"), text: "quote it" },
  { name: "a SAS token in quotes", variables: withSas(`"${SAS}"`), text: "quotation marks" },
  { name: "a SAS token with a marker", variables: withSas(`${SAS}&marker=z`), text: "more than" },
  { name: "a SAS token of a snapshot", variables: withSas(`${SAS}&snapshot=1`), text: "more than" },
  {
    name: "a token file without a tenant",
    variables: { AZURE_FEDERATED_TOKEN_FILE: "/token" },
    text: "AZURE_TENANT_ID",
  },
  {
    name: "a SAS token without TLS",
    variables: withSas(SAS),
    endpoint: PLAIN_HTTP,
    text: "https://",
  },
  {
    name: "workload identity without TLS",
    variables: withIdentity("/token"),
    endpoint: PLAIN_HTTP,
    text: "https://",
  },
  {
    name: "a managed identity without TLS",
    variables: {},
    usesMetadataService: true,
    endpoint: PLAIN_HTTP,
    text: "https://",
  },
  {
    name: "an authority without TLS",
    variables: { ...withIdentity("/token"), AZURE_AUTHORITY_HOST: "http://login.invalid" },
    text: "AZURE_AUTHORITY_HOST must be",
  },
];

for (const { name, text, endpoint = `${LOOPBACK}/main`, ...setup } of INVALID_SETUPS) {
  Deno.test(`azure credentials: ${name} is rejected before any request`, () => {
    const variables: Variables = {
      AZURE_AUTHORITY_HOST: LOOPBACK,
      AZURE_POD_IDENTITY_AUTHORITY_HOST: LOOPBACK,
      ...setup.variables,
    };
    const { usesMetadataService = false } = setup;
    const { failure, message } = assertThrows(
      () =>
        azureCredentials(
          endpoint,
          usesMetadataService,
          (name) => variables[name],
          new ManualClock(),
        ),
      StoreError,
      text,
    );
    assertEquals(failure, "misconfigured");
    assert(!message.includes("secret") && !message.includes(ACCOUNT_KEY), message);
  });
}

const SAS_PERIODS = {
  "has expired": "se=2023-01-01T00:00:00Z",
  "is not valid yet": "st=2024-01-01T00:00:00Z&se=2025-01-01T00:00:00Z",
  "is valid for the container logs": "si=policy",
};

for (const [text, period] of Object.entries(SAS_PERIODS)) {
  Deno.test(`azure credentials: the error for a rejected SAS token with ${period} says why`, async () => {
    const echo = "<Message>sig=secret%2B%2F%3D, or secret+/=</Message>";
    using azure = scriptedAzure([azureError(403, "AuthenticationFailed", echo)], {
      variables: withSas(`${period}&${SAS}`),
    });
    await assertDenied(azure.store.get("a"), text);
  });
}

const PERMISSIONS: Readonly<Record<string, (store: ObjectStore) => Promise<unknown>>> = {
  "read (r)": (store) => store.get("a"),
  "write (w)": (store) => store.put("a", utf8("a")),
  "list (l)": (store) => store.list(""),
  "delete (d)": (store) => store.delete(["a"]),
};

for (const [permission, operation] of Object.entries(PERMISSIONS)) {
  Deno.test(`azure credentials: without ${permission}, the error names the permission or role`, async () => {
    const denial = azureError(403, "AuthorizationPermissionMismatch");
    using sas = scriptedAzure([denial], { variables: withSas(SAS) });
    await assertDenied(operation(sas.store), `lacks the ${permission} permission`);
    using identity = scriptedAzure([denial], {
      usesMetadataService: true,
      metadataReplies: [metadataToken("secret-token")],
    });
    await assertDenied(operation(identity.store), "Storage Blob Data Contributor");
  });
}

Deno.test("azure credentials: a SAS token that can only create blobs lacks the write permission", async () => {
  using azure = scriptedAzure([azureError(403, "UnauthorizedBlobOverwrite")], {
    variables: withSas(SAS),
  });
  await assertDenied(azure.store.put("a", utf8("a")), "lacks the write (w) permission");
});

Deno.test("azure credentials: a key overrides a SAS token, and both override workload identity", async () => {
  const variables = { ...withIdentity("/token"), ...withSas(SAS) };
  using key = scriptedAzure([], { variables: { ...variables, ...WITH_KEY } });
  assertMatch(await authorization(key) ?? "", /^SharedKey main:/);
  using sas = scriptedAzure([], { variables });
  assertEquals(await authorization(sas), undefined);
  assertEquals([key, sas].flatMap((each) => [...each.entraRequests, ...each.metadataRequests]), []);
});

Deno.test("azure credentials: workload identity renews its token early, from the rotated file", async () => {
  using file = tokenFile();
  using azure = scriptedAzure([], {
    variables: withIdentity(file.path),
    entraReplies: [entraToken("first"), entraToken("second")],
  });
  assertEquals(await authorization(azure), "Bearer first");
  assertEquals(await authorization(azure), "Bearer first");
  assertEquals(azure.entraRequests.length, 1);
  const [head, form] = azure.entraRequests[0].split("\r\n\r\n");
  assertMatch(head, /^POST \/tenant\/oauth2\/v2\.0\/token /);
  assertEquals(Object.fromEntries(new URLSearchParams(form)), {
    grant_type: "client_credentials",
    client_id: "client",
    scope: "https://storage.azure.com/.default",
    client_assertion_type: "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    client_assertion: "secret-assertion",
  });

  Deno.writeTextFileSync(file.path, "rotated");
  azure.account.clock.advance(HOUR_MS - RENEW_BEFORE_EXPIRY_MS + 1);
  for (let requests = 0; await authorization(azure) !== "Bearer second"; requests++) {
    assert(requests < REQUESTS_MAX, "the token was not renewed");
  }
  assertMatch(azure.entraRequests[1], /client_assertion=rotated$/);
  assertEquals(azure.metadataRequests, []);
});

Deno.test("azure credentials: a token that the account rejects is replaced, and is not quoted", async () => {
  using file = tokenFile();
  const rejection = azureError(401, "InvalidAuthenticationInfo", "<Message>secret-token</Message>");
  using azure = scriptedAzure([rejection], {
    variables: withIdentity(file.path),
    entraReplies: [entraToken("secret-token"), entraToken("second")],
  });
  const message = await assertFails(azure.store.get("a"), "unavailable", "will be renewed");
  assert(!message.includes("secret"), message);
  azure.account.clock.advance(RELOAD_INTERVAL_MS);
  assertEquals(await authorization(azure), "Bearer second");
});

Deno.test("azure credentials: a failed token exchange neither leaks the token nor tries the metadata service", async () => {
  using file = tokenFile();
  const denial = { error: "invalid_client", error_description: "AADSTS700213: secret-assertion" };
  using azure = scriptedAzure([], {
    variables: withIdentity(file.path),
    entraReplies: [json(401, denial), json(429, {})],
  });
  await assertDenied(azure.store.get("a"), "AADSTS700213");
  await assertFails(azure.store.get("a"), "unavailable", "HTTP 429");
  assertEquals([...azure.metadataRequests, ...azure.account.requests], []);
});

Deno.test("azure credentials: a token that is set instead of its path is not quoted", async () => {
  using azure = scriptedAzure([], { variables: withIdentity("secret-assertion") });
  await assertDenied(azure.store.get("a"), "AZURE_FEDERATED_TOKEN_FILE: it does not exist");
});

Deno.test("azure credentials: a managed identity's cached token expires at expires_on", async () => {
  using azure = scriptedAzure([], {
    variables: { ...WITH_KEY, AZURE_CLIENT_ID: "client" },
    usesMetadataService: true,
    metadataReplies: [metadataToken("first"), metadataToken("second", START_MS + 2 * HOUR_MS)],
  });
  assertEquals(await authorization(azure), "Bearer first");
  assertStringIncludes(
    azure.metadataRequests[0],
    "GET /metadata/identity/oauth2/token?api-version=2018-02-01" +
      "&resource=https%3A%2F%2Fstorage.azure.com%2F&client_id=client ",
  );
  assertMatch(azure.metadataRequests[0], /^metadata: true\r$/m);
  azure.account.clock.advance(HOUR_MS);
  assertEquals(await authorization(azure), "Bearer second");
  assertEquals(azure.entraRequests, []);
});

const METADATA_FAILURES = [
  [400, "misconfigured"],
  [404, "unavailable"],
  [410, "unavailable"],
  [429, "unavailable"],
  [500, "unavailable"],
] as const;

for (const [status, failure] of METADATA_FAILURES) {
  Deno.test(`azure credentials: HTTP ${status} from the metadata service fails as ${failure}`, async () => {
    using azure = scriptedAzure([], {
      usesMetadataService: true,
      metadataReplies: [json(status, { error: "failed" }), metadataToken("first")],
    });
    await assertFails(azure.store.get("a"), failure, "managed identity");
    assertEquals(await authorization(azure), "Bearer first");
  });
}

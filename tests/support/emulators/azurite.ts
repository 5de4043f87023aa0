/** Azurite, Microsoft's emulator of Azure Blob Storage, and the SDK that is installed with it. */
import { createHash, createHmac } from "node:crypto";
import { cp } from "node:fs/promises";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { CACHE, installOnce } from "../processes/install_once.ts";
import { mustDownload } from "../processes/run.ts";
import type { StoreServer, StoreServerOptions } from "./store_server.ts";
import type { TemporaryDirectory } from "../temporary_directory.ts";
import { startIsolated } from "./isolated_server.ts";

const PACKAGE = fileURLToPath(new URL("azurite/", import.meta.url));
const LOCK_HASH = createHash("sha256").update(Deno.readFileSync(`${PACKAGE}package-lock.json`));

export const AZURITE_DIRECTORY = `${CACHE}azurite-${LOCK_HASH.digest("hex").slice(0, 12)}`;

export const AZURE_ACCOUNT = "madeupaccount";
export const AZURE_KEY: string = btoa("made-up-key");
const CONTAINER = "takhin";

/** It also hides the developer's credentials. */
export const AZURE_ENV: Readonly<Record<string, string>> = {
  AZURE_STORAGE_ACCOUNT: "",
  AZURE_STORAGE_KEY: AZURE_KEY,
  AZURE_STORAGE_SAS_TOKEN: "",
  AZURE_FEDERATED_TOKEN_FILE: "",
};

export function installAzurite(): Promise<void> {
  return installOnce(AZURITE_DIRECTORY, async () => {
    await cp(PACKAGE, AZURITE_DIRECTORY, { recursive: true });
    const command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--prefer-offline"];
    await mustDownload(command, { cwd: AZURITE_DIRECTORY });
  });
}

/** Loads a package of Microsoft's SDK. `Exports` describes the part that the caller uses. */
export async function loadAzureSdk<Exports>(name: string): Promise<Exports> {
  await installAzurite();
  return createRequire(`${AZURITE_DIRECTORY}/package.json`)(name);
}

/** The request is signed here, because loading the SDK takes longer than most tests. */
function createContainerRequest(endpoint: string): Request {
  const url = new URL(`${endpoint}/${CONTAINER}?restype=container`);
  const headers = { "x-ms-date": new Date().toUTCString(), "x-ms-version": "2023-11-03" };
  const emptyStandardHeaders = Array(11).fill("");
  const signed = [
    "PUT",
    ...emptyStandardHeaders,
    ...Object.entries(headers).map((header) => header.join(":")),
    `/${AZURE_ACCOUNT}${url.pathname}`,
    "restype:container",
  ];
  const hmac = createHmac("sha256", Uint8Array.fromBase64(AZURE_KEY)).update(signed.join("\n"));
  const authorization = `SharedKey ${AZURE_ACCOUNT}:${hmac.digest("base64")}`;
  return new Request(url, { method: "PUT", headers: { ...headers, authorization } });
}

function writeTlsFiles(
  directory: TemporaryDirectory,
  tls: NonNullable<StoreServerOptions["tls"]>,
): void {
  for (const [name, pem] of Object.entries(tls)) {
    Deno.writeTextFileSync(directory.join(`${name}.pem`), pem);
  }
}

/**
 * With `tls`, it also accepts bearer tokens, and checks their claims but not their signatures. With
 * `parent`, it stores blobs on disk, because it frees deleted ones only after ten minutes.
 */
export async function startAzurite(options: StoreServerOptions = {}): Promise<StoreServer> {
  const { tls, parent } = options;
  await installAzurite();
  return await startIsolated(options, ({ port, directory }) => {
    const endpoint = `${tls ? "https" : "http"}://127.0.0.1:${port}/${AZURE_ACCOUNT}`;
    if (tls) writeTlsFiles(directory, tls);
    const env = { ...AZURE_ENV, ...tls && { DENO_CERT: directory.join("authority.pem") } };
    return {
      name: "Azurite",
      command: [
        "node",
        `${AZURITE_DIRECTORY}/node_modules/azurite/dist/src/blob/main.js`,
        "--disableTelemetry",
        "--silent",
        "--blobHost=127.0.0.1",
        `--blobPort=${port}`,
        parent === undefined ? "--inMemoryPersistence" : `--location=${directory.path}`,
        ...tls ? ["--oauth=basic", "--key=key.pem", "--cert=certificate.pem"] : [],
      ],
      env: { AZURITE_ACCOUNTS: `${AZURE_ACCOUNT}:${AZURE_KEY}` },
      createBucket: createContainerRequest(endpoint),
      location: { bucket: CONTAINER, url: `az://${CONTAINER}`, endpoint, env },
    };
  });
}

/**
 * Runs MinIO on loopback as a real S3 server. The first use installs it from conda-forge into
 * `.cache/`; `deno run --allow-all tests/support/s3_server.ts` only installs it.
 */
import { connectTo } from "../../lib/net/http_client.ts";
import { Signer } from "../../lib/object_store/s3/signer.ts";
import { until } from "../../lib/testing/wait.ts";
import { CondaPackage } from "./conda_package.ts";
import { freePort } from "./processes/ports.ts";
import { RunningProgram } from "./processes/running_program.ts";
import type { StoreServer, StoreServerOptions } from "./emulators/store_server.ts";
import { TemporaryDirectory } from "./temporary_directory.ts";

const MINIO = new CondaPackage("minio-server", "2025.01.20.14.49.07");

const REGION = "us-east-1";
const BUCKET = "takhin";
const KEYS = { accessKeyId: "made-up-key", secretAccessKey: "made-up-secret" } as const;

const POLL_TIMEOUT_MS = 10_000;

/** The environment of a client. It is the same for all servers, so parallel tests can share it. */
export const S3_ENV: Readonly<Record<string, string>> = {
  AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
  AWS_SESSION_TOKEN: "",
  AWS_REGION: REGION,
  AWS_EC2_METADATA_DISABLED: "true",
};

/** Why tests that need MinIO are skipped, or null if they run. */
export const S3_SKIP_REASON: string | null = MINIO.skipReason;

/** Registers a test that needs MinIO. */
export function s3Test(name: string, fn: (context: Deno.TestContext) => Promise<void>): void {
  MINIO.test(name, fn);
}

export interface S3Server extends StoreServer {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** `S3_ENV`, the endpoint, and with TLS the CA bundle. */
  readonly env: Readonly<Record<string, string>>;
}

/** Returns false if the server is not ready yet. */
async function createBucket(endpoint: string, authorities: string | null): Promise<boolean> {
  const url = new URL(`${endpoint}/${BUCKET}`);
  const request = { method: "PUT", url, headers: { "content-length": "0" } };
  const headers = Object.entries(await new Signer(REGION).sign(request, KEYS, Date.now()));
  const head = headers.map(([name, value]) => `${name}: ${value}\r\n`).join("");
  const tls = { authorities, identity: null, checksHost: true };
  try {
    const { socket } = await connectTo(url, tls, AbortSignal.timeout(POLL_TIMEOUT_MS));
    try {
      await socket.write(new TextEncoder().encode(`PUT /${BUCKET} HTTP/1.1\r\n${head}\r\n`));
      const response = new Uint8Array(4096);
      await socket.read(response);
      return /^HTTP\/1.1 200 .*x-amz-request-id/is.test(new TextDecoder().decode(response));
    } finally {
      socket.close();
    }
  } catch {
    // A server that never becomes ready makes the caller's wait time out.
    return false;
  }
}

function spawnMinio(directory: TemporaryDirectory, port: number): RunningProgram {
  const address = `--address=127.0.0.1:${port}`;
  const certificates = `--certs-dir=${directory.join("certs")}`;
  const args = ["server", "--quiet", address, certificates, directory.join("data")];
  return new RunningProgram("MinIO", [MINIO.program("minio"), ...args], {
    clearEnv: true,
    env: {
      HOME: directory.path,
      MINIO_ROOT_USER: KEYS.accessKeyId,
      MINIO_ROOT_PASSWORD: KEYS.secretAccessKey,
      MINIO_SITE_REGION: REGION,
      // Without these, the server would contact its vendor and open a second port.
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
      MINIO_BROWSER: "off",
    },
  });
}

/** Resolves once the bucket exists. */
async function launch(
  directory: TemporaryDirectory,
  authority: string | null,
): Promise<{ endpoint: string; stop(): Promise<void> }> {
  const port = freePort();
  const endpoint = `${authority === null ? "http" : "https"}://127.0.0.1:${port}`;
  const minio = spawnMinio(directory, port);
  const isReady = () => {
    if (minio.hasExited) throw minio.error("exited at startup");
    return createBucket(endpoint, authority);
  };
  await minio.killOnFailure(until(isReady, "MinIO to start"));
  return { endpoint, stop: () => minio.kill() };
}

export async function startS3Server({ tls, parent }: StoreServerOptions = {}): Promise<S3Server> {
  await MINIO.install();
  const directory = await TemporaryDirectory.create(parent);
  try {
    await Deno.mkdir(directory.join("certs"));
    if (tls !== undefined) {
      await Deno.writeTextFile(directory.join("certs", "private.key"), tls.key);
      await Deno.writeTextFile(directory.join("certs", "public.crt"), tls.certificate);
      await Deno.writeTextFile(directory.join("ca.pem"), tls.authority);
    }
    const { endpoint, stop } = await launch(directory, tls?.authority ?? null);
    const env: Record<string, string> = { ...S3_ENV, AWS_ENDPOINT_URL_S3: endpoint };
    if (tls !== undefined) env.AWS_CA_BUNDLE = directory.join("ca.pem");
    let closing: Promise<void> | undefined;
    const close = () => closing ??= stop().then(() => directory[Symbol.asyncDispose]());
    const location = { url: `s3://${BUCKET}`, endpoint, bucket: BUCKET };
    return { ...location, ...KEYS, env, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await directory[Symbol.asyncDispose]();
    throw error;
  }
}

if (import.meta.main) await MINIO.install();

/** fake-gcs-server, an emulator of Google Cloud Storage. It checks no credentials. */
import { CACHE, installOnce } from "../processes/install_once.ts";
import { mustDownload } from "../processes/run.ts";
import type { StoreServer, StoreServerOptions } from "./store_server.ts";
import { startIsolated } from "./isolated_server.ts";

const VERSION = "v1.56.1";
const BUCKET = "takhin";

export const FAKE_GCS_DIRECTORY = `${CACHE}fake-gcs-server-${VERSION}`;

/** Hides the developer's credentials, so that requests are anonymous. */
const GCS_ENV = { GOOGLE_APPLICATION_CREDENTIALS: "" } as const;

/** The module's go.sum pins its dependencies. */
export function installFakeGcsServer(): Promise<void> {
  const command = ["go", "install", `github.com/fsouza/fake-gcs-server@${VERSION}`];
  const env = { GOBIN: FAKE_GCS_DIRECTORY };
  return installOnce(FAKE_GCS_DIRECTORY, () => mustDownload(command, { env }));
}

export async function startFakeGcsServer(
  options: Pick<StoreServerOptions, "parent"> = {},
): Promise<StoreServer> {
  await installFakeGcsServer();
  return await startIsolated(options, ({ port }) => {
    const endpoint = `http://127.0.0.1:${port}`;
    return {
      name: "fake-gcs-server",
      command: [
        `${FAKE_GCS_DIRECTORY}/fake-gcs-server`,
        "-scheme=http",
        "-host=127.0.0.1",
        `-port=${port}`,
        "-backend=memory",
        "-log-level=error",
      ],
      createBucket: new Request(`${endpoint}/storage/v1/b`, {
        method: "POST",
        body: JSON.stringify({ name: BUCKET }),
      }),
      location: { bucket: BUCKET, url: `gs://${BUCKET}`, endpoint, env: GCS_ENV },
    };
  });
}

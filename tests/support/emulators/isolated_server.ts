/** Runs an emulator in a network namespace that has only loopback, so that it can contact no host. */
import { fileURLToPath } from "node:url";
import { until } from "../../../lib/testing/wait.ts";
import { Namespace } from "../network/namespace.ts";
import { freePort } from "../processes/ports.ts";
import { RunningProgram } from "../processes/running_program.ts";
import type { StoreServer, StoreServerOptions } from "./store_server.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";

const RELAY = fileURLToPath(new URL("relay.ts", import.meta.url));

const POLL_TIMEOUT_MS = 30_000;

/** The emulator listens on the same port inside its namespace as its relay does outside. */
export interface Launch {
  readonly port: number;
  readonly directory: TemporaryDirectory;
}

export interface EmulatorProgram {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Creates the bucket. It is repeated until the emulator accepts connections. */
  readonly createBucket: Request;
  readonly location: Pick<StoreServer, "bucket" | "url" | "endpoint" | "env">;
}

/** Calls `cleanUp` if the isolate ends before `resources` is disposed of. */
function onUnload(resources: AsyncDisposableStack, cleanUp: () => void): void {
  addEventListener("unload", cleanUp);
  resources.defer(() => removeEventListener("unload", cleanUp));
}

/** Forwards `port` to `targetPort`, in the namespace of `wrapper` if there is one. */
export async function startRelays(
  port: number,
  targetPort: number,
  wrapper: readonly string[] = [],
): Promise<AsyncDisposable> {
  await using onFailure = new AsyncDisposableStack();
  // The path of a Unix socket is limited to 107 bytes, so it is not in the server's directory.
  const directory = onFailure.use(await TemporaryDirectory.create());
  onUnload(onFailure, () => Deno.removeSync(directory.path, { recursive: true }));
  const socket = directory.join("relay");
  const relay = [Deno.execPath(), "run", "--no-config", "--allow-all", RELAY];
  const commands = [[...wrapper, ...relay, socket, `${targetPort}`], [...relay, `${port}`, socket]];
  for (const command of commands) {
    const program = onFailure.use(new RunningProgram("the relay", command, { stdin: "piped" }));
    await program.ready(/^ready$/);
  }
  return onFailure.move();
}

async function createBucket(
  emulator: RunningProgram,
  request: Request,
  authority: string | undefined,
): Promise<void> {
  using client = Deno.createHttpClient({ caCerts: authority === undefined ? [] : [authority] });
  await until(async () => {
    if (emulator.hasExited) throw emulator.error("exited at startup");
    let response: Response;
    try {
      const signal = AbortSignal.timeout(POLL_TIMEOUT_MS);
      response = await fetch(request.clone(), { client, signal });
    } catch (error) {
      // The relay closes the connection until the emulator listens.
      if (error instanceof TypeError) return false;
      throw error;
    }
    const text = await response.text();
    if (!response.ok) throw emulator.error(`did not create the bucket: ${text}`);
    return true;
  }, `${emulator.name} to start`);
}

/** Resolves once the bucket exists. If the server is not closed, it ends with the isolate. */
export async function startIsolated(
  { parent, tls }: StoreServerOptions,
  describe: (launch: Launch) => EmulatorProgram,
): Promise<StoreServer> {
  await using onFailure = new AsyncDisposableStack();
  const directory = onFailure.use(await TemporaryDirectory.create(parent));
  const { wrapper } = onFailure.use(await Namespace.create());
  const port = freePort();
  const program = describe({ port, directory });
  const emulator = onFailure.use(
    new RunningProgram(program.name, [...wrapper, ...program.command], {
      cwd: directory.path,
      clearEnv: true,
      env: { PATH: Deno.env.get("PATH") ?? "", HOME: directory.path, ...program.env },
    }),
  );
  onUnload(onFailure, () => {
    emulator.signal("SIGKILL");
    Deno.removeSync(directory.path, { recursive: true });
  });
  onFailure.use(await startRelays(port, port, wrapper));
  await createBucket(emulator, program.createBucket, tls?.authority);
  const resources = onFailure.move();
  const close = () => resources.disposeAsync();
  return { ...program.location, close, [Symbol.asyncDispose]: close };
}

/**
 * `deno task grpc`: runs buf to generate code for the messages and services in
 * `services/console/grpc/proto`. It needs the network only to download npm packages.
 */
import { fileURLToPath } from "node:url";

const GRPC = fileURLToPath(new URL("../services/console/grpc/", import.meta.url));
const BUF = "npm:@bufbuild/buf@1.75.0";

/** Writes the code to `directory/generated`. Throws if buf rejects the .proto files. */
export async function generate(directory = GRPC): Promise<void> {
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--no-config", "--allow-all", BUF, "generate", "--output", directory],
    cwd: GRPC,
    stdout: "null",
    stderr: "piped",
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr).trim());
}

if (import.meta.main) await generate();

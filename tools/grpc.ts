/**
 * `deno task grpc`: writes the code for the messages and services in `services/console/grpc/proto`, by buf. It needs no
 * network but for npm's packages.
 */
const GRPC = decodeURIComponent(new URL("../services/console/grpc/", import.meta.url).pathname);
const BUF = "npm:@bufbuild/buf@1.75.0";

/** Writes into `folder/generated`. Throws where buf refuses the declarations. */
export async function generate(folder = GRPC): Promise<void> {
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--no-config", "--allow-all", BUF, "generate", "--output", folder],
    cwd: GRPC,
    stdout: "null",
    stderr: "piped",
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr).trim());
}

if (import.meta.main) await generate();

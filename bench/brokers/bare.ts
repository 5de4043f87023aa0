/** A minimal server on the same runtime (`bare_server.ts`), used as a baseline for the brokers. */
import { ProgramError } from "../programs.ts";
import { PROJECT } from "./takhin.ts";

export interface BareServer {
  readonly port: number;
  readonly pid: number;
}

/** Starts the server, calls `use`, and stops it. The server reads `readBytes` at a time. */
export async function withBareServer<T>(
  readBytes: number,
  use: (server: BareServer) => Promise<T>,
): Promise<T> {
  const process = new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-net", `${PROJECT}bench/brokers/bare_server.ts`, String(readBytes)],
    stdout: "piped",
  }).spawn();
  const output = process.stdout.getReader();
  try {
    const { value } = await output.read();
    if (value === undefined) {
      throw new ProgramError("the bare server exited before it printed its port");
    }
    return await use({ port: Number(new TextDecoder().decode(value)), pid: process.pid });
  } finally {
    process.kill();
    await output.cancel();
    await process.status;
  }
}

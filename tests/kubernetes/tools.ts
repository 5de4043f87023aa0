/** The programs that the Helm chart's tests run. */
import { fileURLToPath } from "node:url";
import { CondaPackage } from "../support/conda_package.ts";

export const ROOT: string = fileURLToPath(new URL("../../", import.meta.url));
export const CHART = `${ROOT}deploy/helm/takhin`;

export const HELM: CondaPackage = new CondaPackage("kubernetes-helm", "4.2.0");
export const KUBERNETES: CondaPackage = new CondaPackage("kubernetes-server", "1.34.3");
export const KUBECTL: CondaPackage = new CondaPackage("kubernetes-client", "1.34.3");
export const ETCD: CondaPackage = new CondaPackage("etcd", "3.4.16");
export const BUBBLEWRAP: CondaPackage = new CondaPackage("bubblewrap", "0.11.1");

/** Returns the program's standard output. Throws with its error output if it fails. */
export async function run([program, ...args]: readonly string[], input = ""): Promise<string> {
  const stdio = {
    stdin: input === "" ? "null" : "piped",
    stdout: "piped",
    stderr: "piped",
  } as const;
  const child = new Deno.Command(program, { args, ...stdio }).spawn();
  const [{ success, stdout, stderr }] = await Promise.all([
    child.output(),
    input !== "" && new Blob([input]).stream().pipeTo(child.stdin),
  ]);
  const decoder = new TextDecoder();
  if (success) return decoder.decode(stdout);
  throw new Error(`${program} failed: ${decoder.decode(stderr)}${decoder.decode(stdout)}`);
}

/** Starts a program that appends its output to `log`. */
export function startLogged(command: readonly string[], log: string): Deno.ChildProcess {
  const args = ["-c", 'exec "$@" >>"$0" 2>&1', log, ...command];
  return new Deno.Command("sh", { args, stdin: "null" }).spawn();
}

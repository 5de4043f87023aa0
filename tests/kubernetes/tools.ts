/** The programs that the Helm chart's tests run. */
import { CondaPackage } from "../support/conda_package.ts";
import { mustRun } from "../support/processes/run.ts";
import { PROJECT, spawn } from "../support/processes/spawn.ts";

export const CHART = `${PROJECT}deploy/helm/takhin`;

export const HELM: CondaPackage = new CondaPackage("kubernetes-helm", "4.2.0");
export const KUBERNETES: CondaPackage = new CondaPackage("kubernetes-server", "1.34.3");
export const KUBECTL: CondaPackage = new CondaPackage("kubernetes-client", "1.34.3");
export const ETCD: CondaPackage = new CondaPackage("etcd", "3.4.16");
export const BUBBLEWRAP: CondaPackage = new CondaPackage("bubblewrap", "0.11.1");

/** Returns the program's standard output. Throws with its error output if it fails. */
export async function run(command: readonly string[], input = ""): Promise<string> {
  return new TextDecoder().decode(await mustRun(command, input === "" ? {} : { input }));
}

/** Starts a program that appends its output to `log`. */
export function startLogged(command: readonly string[], log: string): Deno.ChildProcess {
  const logged = ["sh", "-c", 'exec "$@" >>"$0" 2>&1', log, ...command];
  return spawn(logged, { stdout: "inherit", stderr: "inherit" });
}

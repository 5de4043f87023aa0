/** Runs SeaweedFS on loopback, with a table bucket and its Iceberg REST catalog. */
import { until } from "../../../../lib/testing/wait.ts";
import { CondaPackage } from "../../../support/conda_package.ts";
import { freePort, HOST } from "../../../support/processes/ports.ts";
import { runText } from "../../../support/processes/run.ts";
import { RunningProgram } from "../../../support/processes/running_program.ts";
import type { TemporaryDirectory } from "../../../support/temporary_directory.ts";

const SEAWEEDFS = new CondaPackage("seaweedfs", "4.18");
const KEYS = { accessKey: "made-up-key", secretKey: "made-up-secret" };
const BUCKET = "warehouse";

export interface SeaweedFs extends AsyncDisposable {
  /** The properties of an Iceberg client. */
  readonly catalog: Readonly<Record<string, string>>;
}

export async function startSeaweedFs(directory: TemporaryDirectory): Promise<SeaweedFs> {
  await SEAWEEDFS.install();
  const actions = ["Admin", "Read", "List", "Write", "Tagging"];
  const identities = [{ name: "admin", credentials: [KEYS], actions }];
  await Deno.writeTextFile(directory.join("s3.json"), JSON.stringify({ identities }));
  const names = ["master", "volume", "filer", "s3"].flatMap((
    each,
  ) => [`${each}.port`, `${each}.port.grpc`]);
  const ports = Object.fromEntries([...names, "s3.port.iceberg"].map((name) => [name, freePort()]));
  const flags = Object.entries({
    ...ports,
    "ip": HOST,
    "ip.bind": HOST,
    "dir": directory.path,
    "master.telemetry": false,
    "master.volumeSizeLimitMB": 64,
    "volume.max": 32,
    "filer.localSocket": directory.join("filer.sock"),
    "s3.localSocket": directory.join("s3.sock"),
    "s3.config": directory.join("s3.json"),
  }).map(([name, value]) => `-${name}=${value}`);
  const weed = SEAWEEDFS.program("weed");
  const options = { cwd: directory.path, env: { HOME: directory.path } };
  const program = new RunningProgram("SeaweedFS", [weed, "server", "-s3", ...flags], {
    ...options,
    clearEnv: true,
  });
  const address = (name: string) =>
    `${HOST}:${ports[`${name}.port`]}.${ports[`${name}.port.grpc`]}`;
  const shell = [weed, "shell", `-master=${address("master")}`, `-filer=${address("filer")}`];
  const input = `s3tables.bucket -create -name ${BUCKET} -account admin\n`;
  const hasStarted = () => /Iceberg REST Catalog/.test(program.stderr) || undefined;
  await program.killOnFailure(program.waitForOutput(hasStarted, "the address of its catalog"));
  const createBucket = async () =>
    (await runText(shell, { ...options, input })).stdout.includes("arn:");
  await program.killOnFailure(until(createBucket, "the table bucket"));
  const catalog = {
    "uri": `http://${HOST}:${ports["s3.port.iceberg"]}`,
    "warehouse": `s3://${BUCKET}`,
    "rest.auth.type": "sigv4",
    "rest.signing-name": "s3",
    "client.region": "us-east-1",
    "s3.endpoint": `http://${HOST}:${ports["s3.port"]}`,
    "s3.access-key-id": KEYS.accessKey,
    "s3.secret-access-key": KEYS.secretKey,
  };
  return { catalog, [Symbol.asyncDispose]: () => program.kill() };
}

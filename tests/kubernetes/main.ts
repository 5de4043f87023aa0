/**
 * `deno task kubernetes [--keep]`: follows docs/operate/kubernetes.md on a cluster whose only node is an emulated guest.
 * With `--keep`, the cluster keeps running after a failure, until Ctrl-C. See docs/internals/testing.md.
 */
import { type Check, Report, Totals } from "../compat/report.ts";
import { Guest } from "../guest/guest.ts";
import { extractPreviousRelease } from "../support/processes/previous_release.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { ControlPlane } from "./control_plane.ts";
import { backupAndRestore, changes } from "./day_two.ts";
import { buildImages, programOf } from "./images.ts";
import { startNode } from "./node.ts";
import { Operator } from "./operator.ts";
import { Producer } from "./producer.ts";
import { Certificates } from "./secrets.ts";
import type { Site } from "./site.ts";
import { CNI_PLUGINS, COREDNS, ETCD, HELM, KUBECTL, NODE, SERVER } from "./tools.ts";
import { updates } from "./updates.ts";

const DESCRIBE_PODS = `
  kubectl get pods
  for pod in $(kubectl get pods --output name); do echo "== $pod"; kubectl logs --tail 20 $pod || true; done`;

/** Each step must leave a cluster that accepts writes. */
function withProgress({ producer }: Site, steps: Record<string, Check>): Record<string, Check> {
  return Object.fromEntries(
    Object.entries(steps).map(([name, step]) => [name, async () => {
      const detail = await step();
      await producer.waitForProgress();
      return detail;
    }]),
  );
}

async function runSteps(report: Report, resources: AsyncDisposableStack): Promise<void> {
  for (const tool of [HELM, KUBECTL, SERVER, NODE, ETCD, COREDNS, CNI_PLUGINS]) {
    await tool.install();
  }
  await Guest.build();
  const directory = resources.use(await TemporaryDirectory.create());
  const guest = resources.use(await Guest.create());
  const api = resources.use(new ControlPlane(directory.join("control-plane")));
  const disk = directory.join("disk");
  const previousSource = directory.join("previous");
  await extractPreviousRelease(previousSource);
  await buildImages(disk, { previous: previousSource, current: PROJECT });
  const operator = new Operator({
    directory: directory.path,
    kubeconfig: api.kubeconfig,
    program: programOf(disk, "current"),
  });
  const producer = new Producer(guest);
  const site = { guest, operator, producer, certificates: new Certificates(), previousSource };
  await report.checkInOrder({
    "the node is ready": () => startNode(guest, api, disk),
    ...withProgress(site, { ...updates(site), ...changes(site) }),
    ...backupAndRestore(site),
  });
  if (report.passedInFull !== null) return;
  report.note(await operator.shell(DESCRIBE_PODS).catch(String));
  if (!Deno.args.includes("--keep")) return;
  report.note(`use KUBECONFIG=${api.kubeconfig}, or log in with: ${guest.loginCommand}`);
  // The signal listener ends the process.
  await new Promise(() => {});
}

if (Deno.args.some((argument) => argument !== "--keep")) {
  console.error("Usage: deno task kubernetes [--keep]");
  Deno.exit(2);
}
const resources = new AsyncDisposableStack();
// QEMU runs as a daemon, so it would outlive this process.
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => resources.disposeAsync().finally(() => Deno.exit(1)));
}
const totals = new Totals();
await runSteps(new Report("kubernetes", totals), resources).finally(() => resources.disposeAsync());
console.log(`kubernetes: ${totals.passed} passed, ${totals.failed} failed`);
Deno.exit(totals.failed === 0 ? 0 : 1);

/**
 * `deno task kubernetes`: installs the Helm chart on a real control plane, whose pods run as local
 * processes in network namespaces. It needs Linux, root, micromamba, iproute2, procps, curl, OpenSSL and kcat.
 */
import { ControlPlane } from "./control_plane.ts";
import { createFixtures } from "./fixtures.ts";
import { Image } from "./image.ts";
import { Kubelet } from "./kubelet.ts";
import { Network } from "./network.ts";
import { Scenario } from "./scenario.ts";
import { BUBBLEWRAP, ETCD, HELM, KUBECTL, KUBERNETES } from "./tools.ts";

async function runScenario(directory: string): Promise<void> {
  await using network = await Network.create(`${directory}/hosts`);
  await using api = new ControlPlane(directory);
  const image = await Image.build(directory, network.hostsFile);
  await api.start();
  await createFixtures(api);
  await using kubelet = new Kubelet({ api, image, network, directory });
  await Promise.race([kubelet.failure, new Scenario(api, kubelet, image).run()]);
}

for (const tool of [HELM, KUBERNETES, KUBECTL, ETCD, BUBBLEWRAP]) await tool.install();
const directory = await Deno.makeTempDir({ prefix: "takhin_kubernetes_" });
console.log(`Logs are in ${directory}, which is kept if a step fails.`);
await runScenario(directory);
await Deno.remove(directory, { recursive: true });

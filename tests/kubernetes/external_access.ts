/** A client outside Kubernetes, and a stand-in for kube-proxy that routes the node ports of Services. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import type { ControlPlane } from "./control_plane.ts";
import { tlsFiles, USERS } from "./fixtures.ts";
import type { Kubelet } from "./kubelet.ts";
import { GATEWAY } from "./network.ts";
import { run } from "./tools.ts";

interface Service {
  readonly spec: {
    readonly type: string;
    readonly selector: Readonly<Record<string, string>>;
    readonly ports: readonly { readonly nodePort: number; readonly targetPort: string }[];
  };
}

async function route({ spec }: Service, kubelet: Kubelet): Promise<Disposable> {
  const [{ nodePort, targetPort }] = spec.ports;
  const name = spec.selector["statefulset.kubernetes.io/pod-name"];
  const pod = [...kubelet.pods.values()].find((each) => each.name === name)!;
  const port = pod.pod.spec.containers[0].ports.find(({ name }) => name === targetPort)!;
  const sockets: Socket[] = [];
  const server = createServer((client) => {
    const broker = connect(port.containerPort, pod.address);
    sockets.push(client, broker);
    client.on("error", () => broker.destroy()).pipe(broker);
    broker.on("error", () => client.destroy()).pipe(client);
  });
  await once(server.listen(nodePort, GATEWAY), "listening");
  const close = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { [Symbol.dispose]: close };
}

/** kcat runs without the cluster's hosts file, so it cannot resolve the pods' names. */
export async function checkExternalClient(api: ControlPlane, kubelet: Kubelet): Promise<void> {
  const all: Service[] = JSON.parse(await api.kubectl("get", "services", "-ojson")).items;
  const services = all.filter(({ spec }) => spec.type === "NodePort");
  using servers = new DisposableStack();
  for (const service of services) servers.use(await route(service, kubelet));
  const addresses = services.map(({ spec }) => `${GATEWAY}:${spec.ports[0].nodePort}`);
  const plain = ["kcat", "-b", addresses[0], "-t", "outside"];
  const tls = [...plain, "-Xsecurity.protocol=SSL", `-Xssl.ca.pem=${tlsFiles("unused")["ca.crt"]}`];
  const kcat = [
    ...tls,
    "-Xsecurity.protocol=SASL_SSL",
    "-Xsasl.mechanism=SCRAM-SHA-512",
    "-Xsasl.username=admin",
    `-Xsasl.password=${USERS.admin}`,
  ];
  await kubelet.pod(0).exec(["takhin", "topic", "create", "outside", "--partitions", "3"]);
  const brokers: { name: string }[] = JSON.parse(await run([...kcat, "-LJ", "-m60"])).brokers;
  assertEquals(brokers.map(({ name }) => name).sort(), addresses);
  const partitions = ["0", "1", "2"];
  for (const each of partitions) await run([...kcat, "-P", "-p", each], `${each}\n`);
  assertEquals((await run([...kcat, "-Ceq", "-m60"])).trim().split("\n").sort(), partitions);
  for (const client of [plain, tls]) {
    await assertRejects(() => run([...client, "-L"]), Error, "Failed to acquire metadata");
  }
}

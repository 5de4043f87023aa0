/** A real Kubernetes control plane: etcd, the API server, the controllers and the scheduler. */
import { altNames, authority, certificate } from "../../lib/testing/certificates.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { GATEWAY } from "./network.ts";
import { ETCD, HELM, KUBECTL, KUBERNETES, run, startLogged } from "./tools.ts";

/** The API server listens only on the test's own bridge, so the port cannot be in use. */
export const API_PORT = 6443;
export const NAMESPACE = "streaming";

/** Without the node lifecycle controller, which would taint nodes that send no heartbeats. */
const CONTROLLERS = [
  "statefulset-controller",
  "disruption-controller",
  "endpointslice-controller",
  "garbage-collector-controller",
  "persistentvolume-binder-controller",
  "root-ca-certificate-publisher-controller",
];

export class ControlPlane implements AsyncDisposable {
  private readonly processes: Deno.ChildProcess[] = [];
  private readonly token = crypto.randomUUID();
  private readonly server = `https://${GATEWAY}:${API_PORT}`;
  private readonly ca = authority({ name: "Kubernetes CA" });
  private readonly client = Deno.createHttpClient({ caCerts: [this.ca.pem] });

  constructor(private readonly directory: string) {}

  async start(): Promise<void> {
    const { directory } = this;
    await this.writeCredentials();
    const etcd = `http://${GATEWAY}:2379`;
    this.spawn(ETCD.program("etcd"), {
      "data-dir": `${directory}/etcd`,
      "listen-client-urls": etcd,
      "advertise-client-urls": etcd,
      "listen-peer-urls": `http://${GATEWAY}:2380`,
    });
    this.spawn(KUBERNETES.program("kube-apiserver"), {
      "etcd-servers": etcd,
      "bind-address": GATEWAY,
      "advertise-address": GATEWAY,
      "secure-port": String(API_PORT),
      "tls-cert-file": `${directory}/api.crt`,
      "tls-private-key-file": `${directory}/api.key`,
      "token-auth-file": `${directory}/tokens.csv`,
      "authorization-mode": "RBAC",
      "service-account-issuer": this.server,
      "service-account-key-file": `${directory}/api.crt`,
      "service-account-signing-key-file": `${directory}/api.key`,
      "service-cluster-ip-range": "10.79.0.0/24",
      "disable-admission-plugins": "TaintNodesByCondition,StorageObjectInUseProtection",
    });
    const isReady = () => this.request("GET", "/readyz").then(() => true, () => false);
    await waitUntil(isReady, "the API server", { intervalMs: 500, timeoutMs: 300_000 });
    const common = { kubeconfig: this.kubeconfig, "leader-elect": "false", "secure-port": "0" };
    this.spawn(KUBERNETES.program("kube-scheduler"), common);
    this.spawn(KUBERNETES.program("kube-controller-manager"), {
      ...common,
      "controllers": CONTROLLERS.join(","),
      "root-ca-file": `${directory}/ca.crt`,
    });
  }

  private get kubeconfig(): string {
    return `${this.directory}/kubeconfig`;
  }

  private async writeCredentials(): Promise<void> {
    const api = certificate({ name: "api", issuer: this.ca, extensions: [altNames(GATEWAY)] });
    const cluster = { server: this.server, "certificate-authority": "ca.crt" };
    const files = {
      "ca.crt": this.ca.pem,
      "api.crt": api.pem,
      "api.key": api.key,
      "tokens.csv": `${this.token},admin,admin,system:masters\n`,
      "kubeconfig": JSON.stringify({
        "clusters": [{ name: "test", cluster }],
        "users": [{ name: "test", user: { token: this.token } }],
        "contexts": [{
          name: "test",
          context: { cluster: "test", user: "test", namespace: NAMESPACE },
        }],
        "current-context": "test",
      }),
    };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(`${this.directory}/${name}`, text);
    }
  }

  private spawn(program: string, flags: Readonly<Record<string, string>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const log = `${this.directory}/${program.split("/").at(-1)}.log`;
    this.processes.push(startLogged([program, ...args], log));
  }

  /** A path without a leading slash is relative to the test's namespace in the core API. */
  async request<T>(method: string, path: string, body?: object): Promise<T> {
    const url = new URL(path, `${this.server}/api/v1/namespaces/${NAMESPACE}/`);
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await fetch(url, {
      method,
      client: this.client,
      headers: { "authorization": `Bearer ${this.token}`, "content-type": type },
      body: body && JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text.startsWith("{") ? JSON.parse(text) : text as T;
  }

  kubectl(...args: string[]): Promise<string> {
    const flags = [`--kubeconfig=${this.kubeconfig}`, `--cache-dir=${this.directory}/kubectl`];
    return run([KUBECTL.program("kubectl"), ...flags, ...args]);
  }

  helm(args: readonly string[], values?: object): Promise<string> {
    const helm = [HELM.program("helm"), `--kubeconfig=${this.kubeconfig}`, ...args];
    return values ? run([...helm, "--values=-"], JSON.stringify(values)) : run(helm);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await Promise.all(this.processes.map((each) => each[Symbol.asyncDispose]()));
  }
}

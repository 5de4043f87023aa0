/** etcd, the API server, the controllers and the scheduler. They run on the host's loopback, which is faster than the guest. */
import { altNames, authority, certificate } from "../../lib/testing/certificates.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { mustRun, succeeds } from "../support/processes/run.ts";
import { sendSignal, spawn } from "../support/processes/spawn.ts";
import { ETCD, KUBECTL, SERVER } from "./tools.ts";

/** The guest's address, which `tests/guest/vm.sh` assigns. */
export const NODE_IP = "10.0.2.15";

const SERVICE_RANGE = "10.96.0.0/24";
const API_SERVICE_IP = "10.96.0.1";

/** Without the node lifecycle controller, because the guest's clock falls behind on a busy machine. */
const CONTROLLERS = [
  "statefulset",
  "disruption",
  "endpointslice",
  "garbage-collector",
  "namespace",
  "serviceaccount",
  "persistentvolume-binder",
  "persistentvolume-protection",
  "persistentvolumeclaim-protection",
  "root-ca-certificate-publisher",
].map((name) => `${name}-controller`);

export class ControlPlane implements AsyncDisposable {
  /** The guest reaches the API server on the same port. */
  readonly port: number = freePort();
  /** The files that all components use, by name. One certificate serves the API server and the kubelet. */
  readonly credentials: Readonly<Record<string, string>>;
  private readonly processes: Deno.ChildProcess[] = [];

  constructor(private readonly directory: string) {
    const ca = authority({ name: "Kubernetes CA" });
    const extensions = [altNames(HOST, API_SERVICE_IP)];
    const { pem, key } = certificate({ name: "kubernetes", issuer: ca, extensions });
    const token = crypto.randomUUID();
    const cluster = { "server": `https://${HOST}:${this.port}`, "certificate-authority": "ca.crt" };
    this.credentials = {
      "ca.crt": ca.pem,
      "tls.crt": pem,
      "tls.key": key,
      "tokens.csv": `${token},admin,admin,system:masters\n`,
      "kubeconfig": JSON.stringify({
        "clusters": [{ name: "test", cluster }],
        "users": [{ name: "test", user: { token } }],
        "contexts": [{ name: "test", context: { cluster: "test", user: "test" } }],
        "current-context": "test",
      }),
    };
  }

  get kubeconfig(): string {
    return `${this.directory}/kubeconfig`;
  }

  private get kubectl(): string[] {
    const cache = `--cache-dir=${this.directory}/cache`;
    return [KUBECTL.program("kubectl"), `--kubeconfig=${this.kubeconfig}`, cache];
  }

  async start(): Promise<void> {
    await Deno.mkdir(this.directory);
    for (const [name, text] of Object.entries(this.credentials)) {
      await Deno.writeTextFile(`${this.directory}/${name}`, text, { mode: 0o600 });
    }
    const etcd = `http://${HOST}:${freePort()}`;
    this.spawn(ETCD.program("etcd"), {
      "data-dir": "etcd",
      "listen-client-urls": etcd,
      "advertise-client-urls": etcd,
      "listen-peer-urls": `http://${HOST}:${freePort()}`,
    });
    this.spawn(SERVER.program("kube-apiserver"), {
      "etcd-servers": etcd,
      "bind-address": HOST,
      "secure-port": String(this.port),
      // The Service `kubernetes` leads to the guest's proxy for this port.
      "advertise-address": NODE_IP,
      "tls-cert-file": "tls.crt",
      "tls-private-key-file": "tls.key",
      "token-auth-file": "tokens.csv",
      "authorization-mode": "RBAC",
      "service-account-issuer": "https://kubernetes.default.svc",
      "service-account-key-file": "tls.crt",
      "service-account-signing-key-file": "tls.key",
      "service-cluster-ip-range": SERVICE_RANGE,
      "disable-admission-plugins": "TaintNodesByCondition",
      "kubelet-client-certificate": "tls.crt",
      "kubelet-client-key": "tls.key",
      "kubelet-preferred-address-types": "Hostname",
    });
    const isReady = () => succeeds([...this.kubectl, "get", "--raw=/readyz"]);
    await waitUntil(isReady, "the API server", { intervalMs: 1000, timeoutMs: 300_000 });
    const common = { "kubeconfig": this.kubeconfig, "leader-elect": "false", "secure-port": "0" };
    this.spawn(SERVER.program("kube-scheduler"), common);
    this.spawn(SERVER.program("kube-controller-manager"), {
      ...common,
      "controllers": CONTROLLERS.join(","),
      "root-ca-file": "ca.crt",
    });
  }

  private spawn(program: string, flags: Readonly<Record<string, string>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const log = `${program.split("/").at(-1)}.log`;
    const command = ["sh", "-c", 'exec "$@" >"$0" 2>&1', log, program, ...args];
    this.processes.push(spawn(command, { cwd: this.directory, stdout: "null", stderr: "null" }));
  }

  async create(items: readonly object[]): Promise<void> {
    const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await mustRun([...this.kubectl, "create", "--validate=false", "--filename=-"], { input });
  }

  async waitForNode(name: string): Promise<void> {
    const wait = [...this.kubectl, "wait", "--for=condition=Ready", `node/${name}`];
    await waitUntil(() => succeeds(wait), "the node", { intervalMs: 2000, timeoutMs: 900_000 });
  }

  /** After SIGTERM, the API server would wait a minute for its watches. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of this.processes) sendSignal(each, "SIGKILL");
    await Promise.all(this.processes.map(({ status }) => status));
  }
}

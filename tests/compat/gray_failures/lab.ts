/**
 * Three nodes, two name servers and a host for clients on one network. Clients resolve names from a
 * hosts file, so that a fault of the name servers tests only the nodes.
 */
import { authority } from "../../../lib/testing/certificates.ts";
import { NameServer } from "../../support/network/name_server.ts";
import { type Host, NamespaceNetwork } from "../../support/network/namespace_network.ts";
import { writeProperties } from "../../support/processes/node_site.ts";
import { LabNode, NODE_IDS, type System } from "./lab_node.ts";
import { mountDisk, withFile } from "./machine.ts";

const NAME_SERVER_COUNT = 2;

export class Lab implements AsyncDisposable {
  readonly nodes: LabNode[] = [];
  readonly nameServers: NameServer[] = [];
  readonly caFile: string;
  /** The path of the client properties. */
  readonly clientConfig: string;
  /** The command prefix that runs a program on the clients' host. */
  readonly clientWrapper: readonly string[];
  private readonly resolver: readonly string[];

  private constructor(
    readonly system: System,
    readonly directory: string,
    readonly network: NamespaceNetwork,
    clientHost: Host,
    private readonly resources: AsyncDisposableStack,
  ) {
    this.caFile = `${directory}/ca.crt`;
    this.clientConfig = writeProperties(`${directory}/client.properties`, {
      "security.protocol": "SSL",
      "ssl.truststore.type": "PEM",
      "ssl.truststore.location": this.caFile,
    });
    this.resolver = withFile(`${directory}/resolv.conf`, "/etc/resolv.conf");
    const hosts = withFile(`${directory}/hosts`, "/etc/hosts");
    this.clientWrapper = [...clientHost.wrapper, ...this.resolver, ...hosts];
  }

  static async start(system: System, directory: string): Promise<Lab> {
    await using onFailure = new AsyncDisposableStack();
    const resources = onFailure.use(new AsyncDisposableStack());
    const network = resources.use(await NamespaceNetwork.create());
    const lab = new Lab(system, directory, network, await network.addHost(), resources);
    await lab.startNameServers();
    await lab.startNodes();
    onFailure.move();
    return lab;
  }

  private async startNameServers(): Promise<void> {
    for (let i = 0; i < NAME_SERVER_COUNT; i++) {
      this.nameServers.push(this.resources.use(new NameServer(await this.network.addHost())));
    }
    const lines = this.nameServers.map(({ host }) => `nameserver ${host.address}\n`);
    await Deno.writeTextFile(`${this.directory}/resolv.conf`, lines.join(""));
  }

  private async startNodes(): Promise<void> {
    const { system, directory, network, resources, resolver } = this;
    const ca = authority({ name: "Test CA" });
    await Deno.writeTextFile(this.caFile, ca.pem);
    for (const id of NODE_IDS) {
      const host = await network.addHost();
      const node = new LabNode(id, host, system, `${directory}/node-${id}`, resolver);
      resources.use(await mountDisk(node.disk));
      this.nodes.push(resources.use(node));
      await node.configure(ca, this.caFile);
    }
    await this.publishAddresses();
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Updates the name servers and the clients' hosts file. */
  async publishAddresses(): Promise<void> {
    const addresses = Object.fromEntries(this.nodes.map(({ name, host }) => [name, host.address]));
    await Promise.all(this.nameServers.map((server) => server.update({ addresses })));
    const lines = this.nodes.map(({ name, host }) => `${host.address} ${name}\n`);
    await Deno.writeTextFile(`${this.directory}/hosts`, lines.join(""));
  }

  peersOf(node: LabNode): LabNode[] {
    return this.nodes.filter((other) => other !== node);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}

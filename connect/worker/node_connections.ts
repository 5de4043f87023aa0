/** The Kafka connections of a worker process, which all go through its node. */
import type { Address, ClusterOptions } from "../../client/cluster.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Channel } from "../../lib/ipc/channel.ts";
import { ChannelConnection } from "../../peers/channel_connection.ts";
import type { NodeCalls } from "./protocol.ts";

/** Port 0 refers to the node itself. */
const BOOTSTRAP_SERVERS = "localhost:0";

export class NodeConnections {
  private readonly open = new Map<number, ChannelConnection>();
  private lastId = 0;

  constructor(private readonly channel: Channel<NodeCalls>, private readonly clock: Clock) {}

  clientOptions(clientId: string): ClusterOptions {
    const open = (address: Address) => Promise.resolve(this.connect(address, clientId));
    return { bootstrapServers: BOOTSTRAP_SERVERS, clientId, clock: this.clock, open };
  }

  /** If the node fails to connect, the first request reports it. */
  private connect({ host, port }: Address, clientId: string): ChannelConnection {
    const { channel, open } = this;
    const id = ++this.lastId;
    channel.notify("connect", id, { host, port }, clientId);
    const connection = new ChannelConnection({
      clientId,
      exchange: (frame) => channel.call("request", id, frame),
      onClosed() {
        channel.notify("disconnect", id);
        open.delete(id);
      },
    });
    open.set(id, connection);
    return connection;
  }

  close(id: number): void {
    this.open.get(id)?.close();
  }
}

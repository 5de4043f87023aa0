/** A subscription on a live WebSocket. */
import type { Caller, ServiceHost } from "../../host.ts";
import type { Receiver } from "./socket_sender.ts";

export interface Channel {
  /** Sends updates until the channel is closed. Throws if the channel fails. */
  run(): Promise<void>;
  close(): void;
}

export interface ChannelContext {
  /** The channel name, such as `records:orders`. */
  readonly channel: string;
  readonly serviceHost: ServiceHost;
  readonly caller: Caller;
  readonly receiver: Receiver;
}

/** Fails a channel as soon as its caller may no longer read `topic`, even if it is idle or has records buffered. */
export function withReadAccessCheck(
  channel: Channel,
  { serviceHost, caller }: ChannelContext,
  topic: string,
): Channel {
  return {
    run: () =>
      new Promise((resolve, reject) => {
        const unwatch = serviceHost.watchAccess(caller, topic, (error) => {
          reject(error);
          channel.close();
        });
        channel.run().then(resolve, reject).finally(unwatch);
      }),
    close: () => channel.close(),
  };
}

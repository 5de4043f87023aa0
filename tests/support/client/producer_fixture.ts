/** A broker behind a proxy, for the tests of the public producer. */
import { ClusterClient } from "../../../client/cluster.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { Admin } from "../../../sdk/client/admin/admin.ts";
import type { ProducerOptions } from "../../../sdk/client/api.d.ts";
import { ClientError } from "../../../sdk/client/errors.ts";
import { Producer } from "../../../sdk/client/producer/producer.ts";
import { KafkaProxy } from "../kafka_proxy.ts";
import { TestBroker } from "../test_broker.ts";

export const CLIENT_ID = "takhin-producer";

export interface ProducerFixture extends AsyncDisposable {
  readonly proxy: KafkaProxy;
  readonly cluster: ClusterClient;
  readonly admin: Admin;
  readonly bootstrapServers: string;
  create(options?: ProducerOptions): Producer;
}

export async function startProducerFixture(): Promise<ProducerFixture> {
  const stack = new AsyncDisposableStack();
  const node = stack.use(
    await TestBroker.start({
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      "transaction.abort.timed.out.transaction.cleanup.interval.ms": "50",
    }),
  );
  const bootstrapServers = `127.0.0.1:${node.port}`;
  const proxy = stack.use(new KafkaProxy(node.port));
  return {
    proxy,
    bootstrapServers,
    cluster: stack.use(new ClusterClient({ bootstrapServers })),
    admin: stack.use(new Admin({ bootstrapServers })),
    create: (options) => new Producer({ bootstrapServers: `127.0.0.1:${proxy.port}`, ...options }),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

/** Returns the code, the outcome and `retriable` of the call's error. */
export async function failureOf(call: Promise<unknown>): Promise<[string, string, boolean]> {
  const error = await call.then(() => "success", (error) => error);
  assert(error instanceof ClientError, `expected a ClientError, but got ${error}`);
  return [error.code, error.outcome, error.retriable];
}

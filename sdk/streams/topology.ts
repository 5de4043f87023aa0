import type * as api from "./api.d.ts";
import { describeTopology } from "./dsl/description.ts";
import { Graph } from "./dsl/graph.ts";
import { planTopology } from "./dsl/planner.ts";
import { addProcessorStore } from "./dsl/processor.ts";
import { Sources } from "./dsl/sources.ts";
import { TopologyError } from "./model/errors.ts";
import type { TopologyPlan } from "./model/plan.ts";
import { createTestDriver } from "./processing/test_driver.ts";

/** `api.d.ts` documents this class. The network client is loaded only by `start` and `reset`. */
export class Topology implements api.Topology {
  readonly applicationId: string;
  readonly #graph: Graph;
  readonly #sources: Sources;

  constructor(applicationId: string) {
    this.applicationId = applicationId;
    this.#graph = new Graph(applicationId);
    this.#sources = new Sources(this.#graph);
  }

  stream<K, V>(
    topic: api.Topic<K, V>,
    options?: api.StreamOptions<K, V> & { readonly tombstones?: false },
  ): api.Stream<K | null, V>;
  stream<K, V>(
    topic: api.Topic<K, V>,
    options: api.StreamOptions<K, V>,
  ): api.Stream<K | null, V | null>;
  stream<K, V>(
    topic: api.Topic<K, V>,
    options: api.StreamOptions<K, V> = {},
  ): api.Stream<K | null, V | null> {
    return this.#sources.stream(topic, options);
  }

  table<K, V>(topic: api.Topic<K, V>, options: api.TableOptions<K, V> = {}): api.StoredTable<K, V> {
    return this.#sources.table(topic, options);
  }

  globalTable<K, V>(
    topic: api.Topic<K, V>,
    options: { readonly name?: string } = {},
  ): api.GlobalTable<K, V> {
    return this.#sources.globalTable(topic, options);
  }

  store<K, V>(name: string, key: api.Codec<K>, value: api.Codec<V>): api.Store<K, V> {
    return addProcessorStore(this.#graph, name, key, value);
  }

  describe(): string {
    return describeTopology(planTopology(this.#graph));
  }

  async start(options: api.StartOptions = {}): Promise<api.Application> {
    const plan = this.#seal();
    const { startApplication } = await import("./runtime/application.ts");
    return await startApplication(plan, options);
  }

  async reset(
    options: api.ConnectionOptions & Pick<api.StartOptions, "timeout"> = {},
  ): Promise<void> {
    const plan = this.#seal();
    const { resetApplication } = await import("./cluster/reset.ts");
    await resetApplication(plan, options);
  }

  test(options: api.TestOptions = {}): api.TestDriver {
    return createTestDriver(this.#seal(), options);
  }

  #seal(): TopologyPlan {
    if (this.#graph.nodes.length === 0) {
      throw new TopologyError(
        `Topology "${this.applicationId}" reads no topic: call stream() or table() first`,
      );
    }
    this.#graph.seal();
    return planTopology(this.#graph);
  }
}

# The causes of missed targets, by their label in targets.ts, and of Kafka's wins, by section title.
# After editing, run `deno task bench --render` to update the pages.
Three secured nodes, p99 at 100,000 records/s: >-
  Three nodes and both clients share two cores, so requests wait for a CPU. Separate machines were not measured.
Three secured nodes, bulk CPU time: >-
  The kernel, OpenSSL and their copies take most of the time ([ADR 76](../docs/adr/0076-replication-cost.md)).
Three secured nodes, bulk CPU time / 0.2.0: The kernel and OpenSSL dominate in both releases.
Three secured nodes, CPU at 200 records/s / 0.2.0: >-
  Each request runs with cold CPU caches, and there is no hot spot. The rounds of the two releases overlap.
Three secured nodes, p99 at 200 records/s / 0.2.0: The cause is unknown. The difference is about 1 ms.
Produce throughput, Java, 1 KiB: The client is the bottleneck. The broker uses half a core.
Produce CPU time, Java, 1 KiB: >-
  Each batch costs four system calls (wait, receive, write, send). A
  [minimal server](RESULTS.md#cost-of-a-request) on the same runtime needs half of the broker's time.
Consume throughput, Java, 1 KiB: The client is the bottleneck. The broker uses under a fifth of a core.
Producer p99 while a consumer reads a slow disk: >-
  The throttled disk releases data in bursts. The event loop then serves several fetches in a row, and a produce request
  waits for one of them. Kafka serves the two connections on different threads.
Idle memory: The runtime's executable and V8's heap account for most of it.
End-to-end latency: >-
  The median is the fixed cost of one Produce and one Fetch request, mostly in the runtime and the kernel. The tail was not
  profiled.
Compression and encryption: Recompression costs both brokers the same CPU time, but Kafka keeps more of the two cores busy.
"Slow disk: reads": A produce request waits for a fetch on the same thread; see [the targets](TARGETS.md).
Three nodes: >-
  An idle node runs timers for heartbeats, failure detection and the checks of its clock, memory and disks. The median latency
  was not profiled.
Many topics: Each 1 KiB batch has a separate append and file write, all on one event loop.
Idle connections: Each connection has JavaScript objects, spare heap capacity and native memory.

# The causes of missed targets, by their label in targets.ts. After editing, run
# `deno task bench --render` to update TARGETS.md.
Message rate, Java, 1 KiB: >-
  The Java client saturates the machine: it uses 1.6 to 1.7 of the two cores, including about half a core for JIT
  compilation.
End-to-end p99, one node, 20 MB/s: >-
  The cause of the slow rounds is unknown. Kafka's p99 was 6.6 ms in the same run. Six separate rounds without Kafka on
  the machine gave 4.0 ms (2.2 to 6.1), which suggests contention for the two cores. In the published run, the p99 was
  2.7 ms at 5 MB/s and 40 ms at 60 MB/s; it was not measured at 100,000 messages/s.
Produce throughput, Java, 1 KiB: The client is the bottleneck, as it is for the message rate above.
Produce CPU time, Java, 1 KiB: >-
  Each batch costs four system calls (wait, receive, write, send). They take a third of the CPU time, the runtime 45%
  and Takhin's JavaScript 18%. A minimal program on the same runtime that only receives, writes and responds needs over
  half of the broker's time.
Consume throughput, Java, 1 KiB: >-
  The single consumer is probably the bottleneck: at this rate the broker needs about a quarter of a core, and
  librdkafka reads the same workload at 799 MB/s. This was not profiled.
Producer p99 while a consumer reads a slow disk: >-
  The throttled disk releases 4 MB every 100 ms. The event loop then serves four fetches in a row, and a produce request
  waits for one of them, about 2 ms. Kafka serves the two connections on different threads.
Maximum latency during 1,000 TLS handshakes: >-
  Handshakes run on the event loop ([ADR 28](../docs/adr/0028-tls-on-the-event-loop.md)), and their clients' messages
  arrive together.
Idle memory: >-
  The cluster, security and HTTP code is loaded at startup. The runtime alone uses 34 MiB.
Startup after kill -9, 2,000 partitions: >-
  Every log is recovered and opened before the node responds. Intact logs need no fsync, so the time is CPU time: the
  runtime's file calls to list, inspect and open each log's files, the scan of its batches, and the loading of modules.
CPU time of a schema lookup by ID: >-
  Each request crosses to the service process and back ([ADR 26](../docs/adr/0026-service-process.md)), which costs
  about four times the CPU time of a lookup within one process.

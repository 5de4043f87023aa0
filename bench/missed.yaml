# The causes of missed targets, by their label in targets.ts, and of Kafka's wins, by section title.
# After editing, run `deno task bench --render` to update the pages.
Message rate, Java, 1 KiB: >-
  The Java client saturates the machine: it uses 1.6 to 1.7 of the two cores, including about half a core for JIT
  compilation.
End-to-end p99, one node, 20 MB/s: >-
  Mostly the virtual machine. In ten separate rounds, four of the five with a p99 above 10 ms lost at least 150 ms to CPU steal
  time, and the generator itself sent 6 to 14 ms late; the five fast rounds lost at most 90 ms. The fifth slow round is
  unexplained. Garbage collection pauses stayed below 8 ms. When the event loop blocked, it mostly waited for the kernel to
  migrate a page, and otherwise for an ext4 lock.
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
  arrive together. The measured commit predates the scheduler that paces them.
TLS handshakes: The measured commit ran all pending handshakes in one event loop iteration.
"Slow disk: reads": A produce request waits for a fetch on the same thread; see [the targets](TARGETS.md).
Idle memory: >-
  The cluster, security and HTTP code is loaded at startup. The runtime alone uses 34 MiB.
Startup after kill -9, 2,000 partitions: >-
  Every log is recovered and opened before the node responds. Intact logs need no fsync, so the time is CPU time: the
  runtime's file calls to list, inspect and open each log's files, the scan of its batches, and the loading of modules.
CPU time of a schema lookup by ID: >-
  Each request crosses to the service process and back ([ADR 26](../docs/adr/0026-service-process.md)), which costs
  about four times the CPU time of a lookup within one process.

# The causes of missed targets, by their label in targets.ts, and of Kafka's wins, by section title.
# After editing, run `deno task bench --render` to update the pages.
Message rate, Java, 1 KiB: >-
  The Java client saturates the machine: it uses 1.6 to 1.7 of the two cores, including about half a core for JIT
  compilation.
End-to-end p99, three nodes, 5 MB/s: >-
  Three nodes and the load generator share two cores, and each round has a new leader, whose fetch path V8 is still
  compiling. In a scheduler trace, the event loop iterations above 12 ms were preempted by compiler threads and other
  processes, and none waited for the disk. Separate machines were not measured.
Produce CPU time, Java, 1 KiB: >-
  Each batch costs four system calls (wait, receive, write, send). They take a third of the CPU time, the runtime 45%
  and Takhin's JavaScript 18%. A minimal program on the same runtime that only receives, writes and responds needs about
  half of the broker's time.
Produce throughput over TLS: >-
  The Java client is probably the bottleneck, as it is without TLS: the broker uses under half a core. This was not
  profiled, and the rounds overlap with Kafka's.
Producer p99 while a consumer reads a slow disk: >-
  The throttled disk releases 4 MB every 100 ms. The event loop then serves four fetches in a row, and a produce request
  waits for one of them, about 2 ms. Kafka serves the two connections on different threads. The rest of this run's figure is
  unexplained: two repeats gave 5.8 and 7.4 ms, and their traces show no disk read on the event loop.
Idle memory: >-
  The runtime's executable accounts for about 42 MiB, V8's heap and other anonymous mappings for 36 MiB, and the native heap
  for 17 MiB. The runtime alone uses 34 MiB.
Consume: >-
  With 100 B records, the fixed cost of each Fetch request dominates. The kernel takes 38% of the event loop's time, the
  runtime 37% and JavaScript 21%, with no function of Takhin above 1%.
End-to-end latency: >-
  The median is the fixed cost of one Produce and one Fetch request. The runtime takes 36% of the event loop's time,
  JavaScript 30% and the kernel 28%, with no function of Takhin above 1%.
Compression and encryption: >-
  The event loop saturates one core, while Kafka spreads a higher CPU cost over both. Without compression, the kernel takes
  43% of the event loop's time, checking CRCs and records 17%, and copying them 10%.
"Slow disk: reads": A produce request waits for a fetch on the same thread; see [the targets](TARGETS.md).
Three nodes: >-
  An idle node runs 25 to 45 timers per second, such as heartbeats, failure detection and the checks of its clock, memory and
  disks. Each takes under 1 ms, and two thirds of the CPU time is in the runtime.
Idle connections: >-
  Each connection retains about 4 KiB of JavaScript objects. The rest is spare heap capacity and native memory.
Three secured nodes, p99 at 100,000 records/s: >-
  Three nodes and both clients saturate the two cores, so requests wait for a CPU. Even at 200 records/s, the floor's p99 is
  above 10 ms on this machine, with linger.ms=5. Separate machines were not measured.
Three secured nodes, bulk CPU time / 0.2.0: >-
  The kernel, OpenSSL and their copies take over 60% of the time, and most of the rest is the cost per request. ADR 76
  lists each remaining copy.
Three secured nodes, CPU at 200 records/s / 0.2.0: >-
  Each request runs with cold CPU caches, and no function takes more than 3% of the time (ADR 76). V8 is also still
  compiling after this warm-up.

# The causes of missed targets, by their label in targets.ts, and of Kafka's wins, by section title.
# A cause comes from a trace of the current build, or says that it is unknown.
# After editing, run `deno task bench --render` to update the pages.

# Missed targets
Three secured nodes, bulk CPU time: >-
  In a profile, the kernel takes 45% of the time, OpenSSL 19%, the runtime 17% and Takhin's JavaScript 10%
  ([ADR 76](../docs/adr/0076-replication-cost.md)).
Three secured nodes, bulk CPU time / 0.3.0: The rounds of the two builds overlap, and their profiles have the same shares.
Three secured nodes, CPU at 200 records/s / 0.3.0: The difference is within the noise, and 0.4.0 is better in one of the three rounds.
Produce throughput, Java, 1 KiB: The client is the bottleneck. It and its compiler take three quarters of the machine, and the broker 14%.
Produce CPU time, Java, 1 KiB: >-
  In a profile, the kernel takes about half of the time, the runtime a quarter and Takhin's JavaScript a sixth.
Produce throughput over TLS: The client is the bottleneck. It takes three quarters of the machine, and the broker a quarter. The rounds of the two brokers overlap.
Producer p99 while a consumer reads a slow disk: The cause is listed under [Kafka's wins](RESULTS.md#where-kafka-wins).
Idle memory: The runtime's executable takes 40 MiB, and the heaps of V8 and the runtime 56 MiB.

# Kafka's wins
End-to-end latency: >-
  At this rate, p99.9 is the slowest of about 900 batches. The cause is unknown: in a trace, the event loop's few long runs
  were mostly at the start of a round.
Compression and encryption: >-
  Takhin uses less CPU time per GiB, but Kafka spreads the work over both cores. Takhin decompresses snappy on the event loop,
  where it takes 37% of the time, and has one thread for recompression on this machine.
"Slow disk: reads": >-
  The throttled disk delivers data in bursts. The event loop then copies and checksums several fetch responses of 1 MiB in a row,
  and produce requests wait for 2 to 6 ms. Kafka serves the two connections on different threads.
Many topics: >-
  Each 1 KiB batch has a separate file write. These writes take 37% of the event loop, which is saturated.
Latency during long-running operations: >-
  Creating logs and copying replicas run on the event loop in slices of 2 to 3 ms, and a request waits for the current slice.
Idle connections: >-
  Each connection keeps about 4 KiB on V8's heap, and a burst of connections grows the heap further until a later garbage collection.

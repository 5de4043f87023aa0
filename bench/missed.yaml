# The causes of missed targets, by their label in targets.ts, and of Kafka's wins, by section title.
# A cause comes from a trace of the current build, or says that it is unknown.
# After editing, run `deno task bench --render` to update the pages.
Three secured nodes, bulk CPU time: >-
  In a profile, the kernel takes 45% of the time, OpenSSL 19%, the runtime 17% and Takhin's JavaScript 10%
  ([ADR 76](../docs/adr/0076-replication-cost.md)).
Three secured nodes, bulk CPU time / 0.3.0: The rounds of the two builds overlap, and their profiles have the same shares.
Three secured nodes, p99 at 1,000 records/s / 0.3.0: >-
  The target is below the floor. With linger.ms=5, three minimal processes already take 0.65 of the time of 0.3.0.
Produce throughput, Java, 1 KiB: The client is the bottleneck. It and its compiler take three quarters of the machine, and the broker 14%.
Produce CPU time, Java, 1 KiB: >-
  In a profile, the kernel takes about half of the time, the runtime a quarter and Takhin's JavaScript a sixth.
Consume throughput, Java, 1 KiB: The client is the bottleneck. It and its compiler take half of the machine, and the broker 14%.
Producer p99 while a consumer reads a slow disk: The cause in this build is unknown.
Idle memory: The runtime's executable takes 40 MiB, and the heaps of V8 and the runtime 56 MiB.
Many topics: >-
  Each 1 KiB batch has a separate file write, which takes 38% of the CPU time. The rest has no function above 4%, and all of it runs on one event loop.

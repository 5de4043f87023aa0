# Explanations of missed targets, based on profiles, by section title and row name. After editing, run
# `deno task bench --render` to update RESULTS.md. Keep the entries of rows that narrowly meet their
# target, because a later run may miss it.
Produce:
  Java, 1 KiB: >-
    The client saturates the machine: it uses 1.6 to 1.7 of the two cores, including about half a core for JIT
    compilation. The broker uses 0.4 cores.
  "Java, 1 KiB: CPU": >-
    Each batch costs the broker the minimum of four system calls (wait, receive, write, send). They account for
    50 % of its CPU time, the runtime for 29 %, the broker's code for 13 % and checksums for 2 %.
  Java, 1 KiB, 3 producers: >-
    The clients saturate the machine: they use 1.5 to 1.7 of the two cores, half of it for JIT compilation. The
    broker uses 0.2 cores.
  Java, 100 B: The client saturates the machine, as with 1 KiB records. The broker uses 0.2 cores.
  "Java, 100 B: CPU": Same cause as with 1 KiB records.
  "Java, 1 KiB, lz4: CPU": >-
    Same cause as without compression. The broker also decompresses the records to validate them.
  "Java, 1 KiB, zstd": >-
    The client thread that generates and compresses records uses 77 to 95 % of a core. The broker uses 30 to 55 %.
  "Java, 1 KiB, zstd: CPU": >-
    The broker spends over half of its CPU time decompressing records to validate them. The rest is the same as
    without compression.
  librdkafka, 1 KiB: >-
    The machine is saturated and the client is the bottleneck: its two threads use one core in total and contend
    for the lock in libc's malloc. The broker uses 0.6 cores, two thirds of it in the kernel (page cache and
    socket). With jemalloc in the client, the ratio is 1.9, or 1.8 with acks=1.
  librdkafka, 1 KiB, acks=1: Same cause as with acks=all.
Consume:
  tail, librdkafka, 100 B: >-
    The client is the bottleneck. One of its threads allocates each record and another frees it, so they contend
    for the lock in libc's malloc. A faster broker increases the contention, which takes 28 % of the client's time
    with Takhin and 13 % with Kafka. With jemalloc in the client for both brokers, the throughput ratio is 1.22
    from the tail and 1.14 from files, at 0.50 and 0.58 of Kafka's CPU time.
  "tail, librdkafka, 100 B: CPU": Same cause as for throughput.
  files, librdkafka, 100 B: Same cause as when reading the tail.
End-to-end latency:
  20 MB/s, p50: >-
    The load generator, the kernel and the runtime account for 290 of about 390 us. A minimal program on the same
    runtime that only forwards the same bytes takes that long.
  20 MB/s, p99: >-
    The virtual machine stalls for 1 to 5 ms several times per second. The broker and the load generator stall at
    the same moments, in system calls that do not block (receiving 100 bytes). On 2026-12-18, when stalls were less
    frequent, the same workload had a p99 of 1.5 ms vs. Kafka's 4.0 ms (0.39 x), and a p99.9 of 5.0 ms vs. 16.4 ms
    (0.30 x).
  20 MB/s, p99.9: Same cause as for p99.
TLS handshakes:
  "Metadata latency: max": >-
    Up to 64 handshakes are in progress at a time, and their clients' replies arrive together. OpenSSL takes half
    of such an event loop iteration. With no other broker in memory, the maximum was 10 ms (4 to 22).
TLS:
  "produce: CPU": >-
    Without TLS, 1 GiB in the producer's 16 KiB batches takes 6.2 s, at four system calls per batch. Encryption
    adds 2.3 s.
  "consume: CPU": >-
    Without TLS, records are sent from the file with zero-copy. With TLS, each 16 KiB TLS record is read, encrypted
    and copied twice.
Three nodes:
  memory after the run (VmRSS of all nodes): >-
    Each of the three processes has a runtime and uses 105 MiB when idle. Of that, 45 MiB is the shared executable,
    which VmRSS counts once per process.
Memory:
  idle (VmRSS): >-
    The cluster, security and HTTP code is loaded at startup. The console, registry and proxy are loaded on their
    first request. The runtime alone uses 34 MiB.
Schema registry and REST proxy:
  "lookup by ID: CPU": >-
    Takhin's code takes 25 us. Most of the rest is system calls: each HTTP connection is proxied to the runtime's
    HTTP server, which can neither limit connections nor reload its TLS keys.
  producer p99 during streaming produce, relative to baseline: >-
    An unthrottled stream saturates the node's single thread, so a producer waits for several event loop
    iterations. With a stream of 20,000 records per second, the p99 was 2.5 ms vs. a baseline of 1.3 ms (five
    rounds).
Metrics and console:
  "time to first rows: topics": >-
    This is the first page view after startup: the node loads the console code (0.4 s) and compresses its assets,
    and the browser has just launched. A second visit in a new window takes 0.4 s.
  producer p99 during an open overview and a search, relative to baseline: >-
    The browser, the search, the load generator and the node share two cores. The search allocates a new buffer for
    each chunk, which causes occasional garbage collection pauses of 2 to 5 ms.
Three nodes with many partitions:
  idle CPU of the busiest node: >-
    The measurement starts 15 s after a write to every partition. In a separate profile, most 5-second intervals
    cost 1.5 to 2 % of a core, and garbage collection took over half of the busy time, in spikes of about 250 ms.

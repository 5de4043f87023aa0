# Explanations of missed targets, by section title and row name. After editing, run
# `deno task bench --render` to update TARGETS.md. Keep the entries of rows that narrowly meet their
# target, because a later run may miss it.
Memory:
  idle (VmRSS): >-
    The cluster, security and HTTP code is loaded at startup. The runtime alone uses 34 MiB.
Startup:
  "10 partitions, empty: first Metadata response / before": >-
    The rounds vary by more than the margin. Two other runs gave 0.98 and 1.03.
  "2000 partitions, after kill -9: first Metadata response": >-
    Every log is recovered and opened before the node responds. Not profiled in this version.
Produce:
  Java, 1 KiB: >-
    The client saturates the machine: it uses 1.6 to 1.7 of the two cores, including about half a core for JIT
    compilation.
  "Java, 1 KiB: CPU": >-
    Each batch costs the minimum of four system calls (wait, receive, write, send). They take a third of the CPU
    time, the runtime 45 % and Takhin's JavaScript 18 %. No function of Takhin's takes more than 2 %. A minimal
    program on the same runtime that only receives, writes and responds needs over half of the broker's time.
  Java, 100 B: The client saturates the machine, as with 1 KiB records.
  "Java, 100 B: CPU": Same cause as with 1 KiB records.
  librdkafka, 1 KiB: >-
    The client is the bottleneck: its two threads contend for the lock in libc's malloc. Two thirds of the broker's
    time is in the kernel (page cache and socket).
Consume:
  files, librdkafka, 1 KiB / before: >-
    Each fetch now checks that its pages are cached. In ten alternating passes over one log, that cost 1 to 10 % more
    CPU time. The rest of the difference is unexplained.
  tail, librdkafka, 100 B: >-
    The client is the bottleneck. One of its threads allocates each record and another frees it, so they contend
    for the lock in libc's malloc. A faster broker increases the contention, which takes 28 % of the client's time
    with Takhin and 13 % with Kafka.
  "tail, librdkafka, 100 B: CPU": Same cause as for throughput.
End-to-end latency:
  20 MB/s, p50: >-
    The load generator, the kernel and the runtime account for three quarters of it. A minimal program on the same
    runtime that only forwards the same bytes takes that long.
  20 MB/s, p99: >-
    The rounds range from 4 to 70 ms, and the cause of the slow ones is unknown. Six further rounds without Kafka on
    the machine gave 4.0 ms (2.2 to 6.1), and 2.4 ms (2.0 to 10.6) for the older version.
  20 MB/s, p99.9: Same cause as for p99.
Compression and encryption:
  "uncompressed: CPU / before": &writeback >-
    The broker now starts writeback itself, which takes 3 % of its samples and makes the disk's work compete for the
    two cores during the measurement. The older version leaves that work to the kernel, until after the round.
    Their profiles are otherwise alike.
  "lz4: CPU / before": *writeback
  "snappy: CPU / before": >-
    Both versions validate these batches on the event loop with the same library, which allocates its output. The
    garbage collector's threads take a fifth of the CPU time, and that share varies widely between rounds.
"Slow disk: reads":
  producer p99, with the consumer: >-
    The cgroup releases 4 MB every 100 ms. The event loop then serves four fetches in a row, and a produce request
    waits for one of them, about 2 ms. Kafka serves the two connections on different threads.
TLS:
  "produce: CPU": Encryption adds about a third to the cost of a plaintext batch.
  "consume: CPU": >-
    Without TLS, records are sent from the file with zero-copy. With TLS, each 16 KiB TLS record is read, encrypted
    and copied twice.
TLS handshakes:
  "Metadata latency: max": >-
    Handshakes run on the event loop (ADR 28), and their clients' messages arrive together. The maximum varies
    widely between runs.
Three nodes:
  memory after the run (VmRSS of all nodes): >-
    Each of the three processes has a runtime. 45 MiB of each is the shared executable, which VmRSS counts once per
    process.
Producer latency during HTTP requests:
  "FULL_TRANSITIVE, 2000 versions: p99 / alone": &cores >-
    Two cores serve the broker, the service process, its garbage collector's threads and the clients, so the event
    loop and the producer wait in the run queue. More cores were not measured.
  "BACKWARD and failed lookups, 2000 versions: p99 / alone": *cores
  "next version of a 670 kB schema: p99 / alone": *cores
  "rejected 5 MB schema: p99 / alone": *cores
  "first record, 200 references: p99 / alone": *cores
  "first record, complex JSON schema: p99 / alone": *cores
  "500 proxy consumers, 500 groups: p99 / alone": &consumers >-
    The broker itself handles the consumers' HTTP connections and Kafka requests, and the first join creates the
    partitions of `__consumer_offsets`. That causes garbage collection pauses of 2 to 15 ms on the event loop.
  "500 proxy consumers, one group: p99 / alone": *consumers
  "500 proxy consumers, 500 groups: max": *consumers
  "500 proxy consumers, one group: max": *consumers
  "proxy stream: p99 / alone": >-
    The stream saturates both cores, and the event loop reads its request body and appends its records.
  "console search: p99 / alone": >-
    The search saturates a core, and the event loop takes about 0.7 ms for each of its fetches.
Schema registry and REST proxy:
  "lookup by ID: CPU": >-
    Each request crosses to the service process and back (ADR 26), which costs about four times the CPU time of a
    lookup within one process.
Metrics and console:
  "time to first rows: topics": >-
    This is the first page view after startup: the node starts the service process, which loads the console and
    compresses its assets, and the browser has just launched.
Three nodes with many partitions:
  idle CPU of the busiest node: >-
    The measurement starts 15 s after a write to every partition. In a separate profile, most 5-second intervals
    cost 1.5 to 2 % of a core, and garbage collection took over half of the busy time, in spikes of about 250 ms.
Kafka Connect:
  "streaming: CPU of both": >-
    The broker reads the worker's requests from a 64 KiB pipe and coordinates its transactions, while Debezium
    writes to a socket without transactions.
  "snapshot with schemas: CPU of Connect": &schemas >-
    Each record repeats its schema, so most of the work is probably copying and checksumming bytes, and relaying them
    through a 64 KiB pipe. This workload was not profiled separately.
  "snapshot with schemas: CPU of both": *schemas
  "snapshot with schemas: rows": *schemas
Stream processing:
  "join, on disk: per core": >-
    Each record costs four LMDB writes (two trees, each with an insertion and a later deletion) and opens a cursor
    through the package's JavaScript API. Kafka Streams expires records by dropping whole RocksDB segments.
  "join, on disk: peak memory": >-
    The LMDB package, its dirty pages and its mapped files come on top of the memory that the in-memory stores need,
    most of which is the runtime, V8's heap and the buffers for fetching and committing.
  "join, Node.js: peak memory": >-
    Node.js runs without a heap limit, so V8 collects garbage later. Deno's peak also rises by half without its limit.

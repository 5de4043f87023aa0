# Why targets are missed, found by profile: the section's title, the row's name, the reason. After a change,
# `deno task bench --render` writes it into RESULTS.md. A row that only just meets its target keeps its reason
# here, for the next time.
Produce:
  Java, 1 KiB: >-
    The client fills the machine: it takes 1.6 to 1.7 of the two cores, about half a core of that for compiling
    its own code. The broker takes 0.4.
  "Java, 1 KiB: CPU": >-
    A batch costs the broker four system calls (wait, receive, write, send), which is the least possible. They
    take 50 % of its time, the runtime between them 29 %, the broker's own code 13 %, checksums 2 %.
  Java, 1 KiB, 3 producers: >-
    The clients fill the machine: they take 1.5 to 1.7 of the two cores, half of that for compiling their own
    code. The broker takes 0.2.
  Java, 100 B: The client fills the machine, as with 1 KiB. The broker takes a fifth of a core.
  "Java, 100 B: CPU": The same as with 1 KiB.
  "Java, 1 KiB, lz4: CPU": >-
    The same as without compression, and the broker decompresses the records to check them.
  "Java, 1 KiB, zstd": >-
    The client's thread that makes and compresses the records takes 77 to 95 % of a core, the broker 30 to 55 %.
  "Java, 1 KiB, zstd: CPU": >-
    Over half of the broker's time goes into decompressing the records to check them. The rest is the same as
    without compression.
  librdkafka, 1 KiB: >-
    The machine is full, and the client is the limit: its two threads take one core between them, and wait for
    the lock of the C library's malloc. The broker takes 0.6, two thirds of it in the kernel (page cache and
    socket). With jemalloc in the client the ratio is 1.9, and 1.8 with acks=1.
  librdkafka, 1 KiB, acks=1: The same as with acks=all.
Consume:
  tail, librdkafka, 100 B: >-
    The client is the limit. One of its threads allocates every record, another frees it, and both wait for the
    lock of the C library's malloc, longer if the broker delivers faster: 28 % of the client's time with Takhin,
    13 % with Kafka. With jemalloc in the client, for both brokers, the ratio is 1.22 from the tail and 1.14 from
    files, with 0.50 and 0.58 of Kafka's processor time.
  "tail, librdkafka, 100 B: CPU": The same cause.
  files, librdkafka, 100 B: The same as from the tail.
Latency from end to end:
  20 MB/s, p50: >-
    Of about 390 us, the generator, the kernel and the runtime take 290: a bare program on the same runtime that
    only passes the same bytes on is as slow.
  20 MB/s, p99: >-
    The virtual machine stops for 1 to 5 ms several times a second, broker and generator at the same moments, in
    system calls that wait for nothing (100 bytes received). On 2026-12-18, when it stopped less often, the same
    load had a p99 of 1.5 ms beside Kafka's 4.0 (0.39 x), and a p99.9 of 5.0 beside 16.4 (0.30 x).
  20 MB/s, p99.9: The same as p99.
TLS handshakes:
  "others wait: longest": >-
    Up to 64 handshakes are under way at a time, and the answers of their clients come together: OpenSSL takes
    half of such a turn. Without another broker in memory, the longest wait was 10 ms (4 to 22).
TLS:
  "produce: CPU": >-
    Without TLS, a GiB in the producer's batches of 16 KiB takes 6.2 s, four system calls for each. Encryption adds
    2.3 s.
  "consume: CPU": >-
    Without TLS, records leave from their file without a copy. Here each record of 16 KiB is read, encrypted and
    copied twice.
Three nodes:
  memory after the run (VmRSS of all nodes): >-
    Three processes hold three runtimes: 105 MiB each at rest, 45 of which are the program's file, which they share
    and VmRSS counts for each.
Memory:
  at rest (VmRSS): >-
    The code of clusters, security and HTTP is loaded at the start; that of console, registry and proxy with
    their first request. The runtime alone takes 34 MiB.
Schema registry and REST proxy:
  "a look-up by id: CPU": >-
    The node's own code takes 25 us. Most of the rest is system calls: each HTTP connection is passed on to the
    runtime's server, which can neither limit connections nor renew its keys.
  "a producer's p99 beside a stream : alone": >-
    A stream that is sent as fast as it is taken fills the node's one thread, and a producer waits for several of
    its turns. Beside a stream of 20,000 records a second the p99 was 2.5 ms, and 1.3 ms alone (five rounds).
Metrics and console:
  first rows of topics: >-
    It is the first view after a start: the node loads the console's code (0.4 s) and compresses its files, and
    the browser has just started. Opened again in a new window, it takes 0.4 s.
  "a producer's p99 beside an open overview and a search : alone": >-
    Browser, search, load generator and node share two cores. Each piece of a search is a new buffer, and these
    have the node's garbage collector stop it for 2 to 5 ms now and then.
Three nodes with many partitions:
  idle CPU of the busiest node: >-
    The measurement starts 15 s after a write to every partition. In a separate profile, most 5-second intervals
    cost 1.5 to 2 % of a core, and garbage collection took over half of the busy time, in spikes of about 250 ms.

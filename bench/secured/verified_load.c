/*
 * Producers send fixed-size records for a fixed time, and one consumer tails all partitions. Prints
 * "consumed COUNT" after the warm-up and after each window, and finally one line of JSON. Fails
 * unless every record is acknowledged and consumed once. workload.ts describes the arguments.
 */
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "rdkafka.h"

#define TIMEOUT_MS 120000
#define PRODUCERS_MAX 16
#define RECORD_BYTES_MAX 4096
#define FIXED_ARGUMENTS 10
#define POLL_INTERVAL_US 1000
/* Also the most that pacing adds to a record's latency. */
#define SLEEP_US_MIN 200
/* Each latency bucket is 0.5% wider than the previous one. They cover 1 us to 20 hours. */
#define BUCKET_GROWTH 1.005
#define BUCKETS 5000

/* The start of each value. `due` is 0 if the record's latency is not measured. */
typedef struct { uint64_t id; double due; } header_t;

static int partitions, producer_count, record_bytes;
/* Alternating names and values, followed by NULL. Each client ignores those of the other type. */
static char **configs;
static rd_kafka_t *producers[PRODUCERS_MAX];
static rd_kafka_topic_t *topics[PRODUCERS_MAX];
static long sent, acknowledged, timed, latencies[BUCKETS];
static atomic_long consumed;
/* Sums of squared IDs, so that a duplicate cannot hide a lost record. */
static uint64_t sent_checksum, consumed_checksum;

static double now_seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static void fail(const char *reason) {
  fprintf(stderr, "%s (%ld sent, %ld acknowledged, %ld consumed)\n", reason, sent, acknowledged, consumed);
  _exit(1);
}

static void check(rd_kafka_resp_err_t error) {
  if (error) fail(rd_kafka_err2str(error));
}

static void on_delivery(rd_kafka_t *producer, const rd_kafka_message_t *message, void *opaque) {
  check(message->err);
  acknowledged++;
}

static void on_record(rd_kafka_message_t *message, void *opaque) {
  check(message->err);
  if (message->len != record_bytes) fail("consumed a record of the wrong size");
  header_t header;
  memcpy(&header, message->payload, sizeof(header));
  if (header.due > 0) {
    const double us = fmax(1, (now_seconds() - header.due) * 1e6);
    latencies[(int)fmin(BUCKETS - 1, log(us) / log(BUCKET_GROWTH))]++;
    timed++;
  }
  consumed_checksum += header.id * header.id;
  consumed++;
}

/* Returns a client that already has the topic's metadata. */
static rd_kafka_t *create(rd_kafka_type_t type, const char *name, rd_kafka_topic_t **topic) {
  char reason[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  for (char **each = configs; *each != NULL; each += 2) {
    if (rd_kafka_conf_set(conf, each[0], each[1], reason, sizeof(reason))) fail(reason);
  }
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  rd_kafka_t *client = rd_kafka_new(type, conf, reason, sizeof(reason));
  if (client == NULL) fail(reason);
  *topic = rd_kafka_topic_new(client, name, NULL);
  const struct rd_kafka_metadata *metadata;
  check(rd_kafka_metadata(client, 0, *topic, &metadata, TIMEOUT_MS));
  rd_kafka_metadata_destroy(metadata);
  return client;
}

static void *consume(void *queue) {
  for (;;) rd_kafka_consume_callback_queue(queue, TIMEOUT_MS, on_record, NULL);
  return NULL;
}

static void start_consumer(const char *name) {
  rd_kafka_topic_t *topic;
  rd_kafka_t *consumer = create(RD_KAFKA_CONSUMER, name, &topic);
  rd_kafka_topic_partition_list_t *ends = rd_kafka_topic_partition_list_new(partitions);
  for (int i = 0; i < partitions; i++) {
    rd_kafka_topic_partition_list_add(ends, name, i)->offset = RD_KAFKA_OFFSET_END;
  }
  check(rd_kafka_offsets_for_times(consumer, ends, TIMEOUT_MS));
  rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
  for (rd_kafka_topic_partition_t *end = ends->elems; end < ends->elems + partitions; end++) {
    check(end->err);
    if (rd_kafka_consume_start_queue(topic, end->partition, end->offset, queue)) check(rd_kafka_last_error());
  }
  pthread_t thread;
  if (pthread_create(&thread, NULL, consume, queue) != 0) fail("failed to start the consumer");
}

static void produce(int partition, double due) {
  static char value[RECORD_BYTES_MAX];
  const header_t header = { sent++, due };
  memcpy(value, &header, sizeof(header));
  sent_checksum += header.id * header.id;
  rd_kafka_topic_t *topic = topics[header.id % producer_count];
  if (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value, record_bytes, NULL, 0, NULL)) {
    check(rd_kafka_last_error());
  }
}

static void poll_after(long us) {
  usleep(us);
  for (int i = 0; i < producer_count; i++) rd_kafka_poll(producers[i], 0);
}

static void drain(void) {
  const double deadline = now_seconds() + TIMEOUT_MS / 1e3;
  while (acknowledged < sent || consumed < sent) {
    if (now_seconds() > deadline) fail("timed out while waiting for the last records");
    poll_after(POLL_INTERVAL_US);
  }
  if (consumed != sent || consumed_checksum != sent_checksum) fail("records were lost or duplicated");
}

static double quantile_ms(double quantile) {
  int bucket = 0;
  for (long count = 0; count < timed * quantile;) count += latencies[bucket++];
  return pow(BUCKET_GROWTH, bucket) / 1e3;
}

int main(int argc, char **argv) {
  if (argc < FIXED_ARGUMENTS || (argc - FIXED_ARGUMENTS) % 2 != 0) {
    fail("usage: verified_load TOPIC PARTITIONS PRODUCERS RECORD_BYTES RATE IN_FLIGHT "
      "WARMUP_SECONDS SECONDS WINDOWS [CONFIG VALUE]...");
  }
  partitions = atoi(argv[2]);
  producer_count = atoi(argv[3]);
  record_bytes = atoi(argv[4]);
  if (producer_count > PRODUCERS_MAX) fail("too many producers");
  if (record_bytes < sizeof(header_t) || record_bytes > RECORD_BYTES_MAX) fail("invalid record size");
  const double rate = atof(argv[5]), warmup = atof(argv[7]), seconds = atof(argv[8]);
  const long in_flight = atol(argv[6]), windows = atol(argv[9]);
  configs = argv + FIXED_ARGUMENTS;
  setlinebuf(stdout);

  for (int i = 0; i < producer_count; i++) producers[i] = create(RD_KAFKA_PRODUCER, argv[1], &topics[i]);
  start_consumer(argv[1]);
  /* After these records, all connections are open and every follower is fetching. */
  for (int i = 0; i < partitions * producer_count; i++) produce(i / producer_count, 0);
  drain();

  const long first = sent;
  const double start = now_seconds();
  for (int window = 0; window <= windows; window++) {
    for (double now; (now = now_seconds()) < start + warmup + window * seconds;) {
      const double due = isinf(rate) ? now : start + (sent - first) / rate;
      if (due > now) poll_after(fmax(SLEEP_US_MIN, (due - now) * 1e6));
      else if (sent - acknowledged >= in_flight) poll_after(POLL_INTERVAL_US);
      else produce(RD_KAFKA_PARTITION_UA, window == 0 ? 0 : due);
    }
    printf("consumed %ld\n", consumed);
  }
  drain();
  printf("{\"records\":%ld,\"p50\":%.2f,\"p99\":%.2f}\n", sent, quantile_ms(0.5), quantile_ms(0.99));
  /* OpenSSL's exit handlers must not run while the clients' threads use it. */
  _exit(0);
}

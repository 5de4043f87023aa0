/*
 * One producer with librdkafka's defaults, which include acks=all. It sends records as fast as they
 * are acknowledged, or at a fixed rate. Prints one line of JSON, which timed_producer.ts describes.
 *
 * Arguments: bootstrap servers, topic, record bytes, 1 for keyed records, records per second (0 for
 * no limit), warm-up seconds, measured seconds, and then alternating config names and values.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "rdkafka.h"

#define FIXED_ARGUMENTS 8
#define FLUSH_MS 120000
#define RECORDS_PER_POLL 100
#define RECORD_BYTES_MAX 65536

/* The latency histogram has buckets of 100 us, up to a minute. */
#define BUCKETS_PER_SECOND 10000
#define BUCKETS (60 * BUCKETS_PER_SECOND)

static double measured_from, measured_until;
static long acknowledged, latencies[BUCKETS];

static double now_seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static void fail(const char *reason) {
  fprintf(stderr, "%s\n", reason);
  exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value) {
  char reason[512];
  if (rd_kafka_conf_set(conf, name, value, reason, sizeof(reason)) != RD_KAFKA_CONF_OK) fail(reason);
}

/* The record's opaque pointer holds the time at which it was due, in microseconds. */
static void on_delivery(rd_kafka_t *producer, const rd_kafka_message_t *message, void *opaque) {
  if (message->err) fail(rd_kafka_err2str(message->err));
  const double now = now_seconds();
  if (now < measured_from || now >= measured_until) return;
  const long bucket = (now - (long)message->_private / 1e6) * BUCKETS_PER_SECOND;
  latencies[bucket < BUCKETS ? bucket : BUCKETS - 1]++;
  acknowledged++;
}

static double percentile_ms(double share) {
  long bucket = 0;
  for (long seen = latencies[0]; seen < acknowledged * share; seen += latencies[bucket]) bucket++;
  return (bucket + 1) * 1000.0 / BUCKETS_PER_SECOND;
}

/* Returns 0 if the producer's queue is full. */
static int produce(rd_kafka_topic_t *topic, size_t bytes, int is_keyed, double due) {
  static char value[RECORD_BYTES_MAX];
  const int key = rand();
  void *opaque = (void *)(long)(due * 1e6);
  const int result = rd_kafka_produce(
    topic, RD_KAFKA_PARTITION_UA, 0, value, bytes, is_keyed ? &key : NULL, is_keyed ? sizeof(key) : 0, opaque);
  if (result == 0) return 1;
  if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) fail(rd_kafka_err2str(rd_kafka_last_error()));
  return 0;
}

int main(int argc, char **argv) {
  if (argc < FIXED_ARGUMENTS || argc % 2 != 0) fail("wrong number of arguments");
  const size_t bytes = atol(argv[3]);
  if (bytes > RECORD_BYTES_MAX) fail("the records are too large");
  const int is_keyed = atoi(argv[4]);
  const double rate = atof(argv[5]), seconds = atof(argv[7]);
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", argv[1]);
  for (int i = FIXED_ARGUMENTS; i < argc; i += 2) set(conf, argv[i], argv[i + 1]);
  rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
  char reason[512];
  rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, reason, sizeof(reason));
  if (producer == NULL) fail(reason);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, argv[2], NULL);

  /* The first record also waits for the connection and the topic's metadata. */
  produce(topic, bytes, is_keyed, now_seconds());
  if (rd_kafka_flush(producer, FLUSH_MS)) fail("timed out while waiting for the first record");
  const double start = now_seconds();
  measured_from = start + atof(argv[6]);
  measured_until = measured_from + seconds;
  long sent = 0;
  for (double now = start; now < measured_until; now = now_seconds()) {
    int is_blocked = 0;
    for (int i = 0; i < RECORDS_PER_POLL && !is_blocked; i++) {
      const double due = rate > 0 ? start + sent / rate : now;
      is_blocked = due > now || !produce(topic, bytes, is_keyed, due);
      if (!is_blocked) sent++;
    }
    rd_kafka_poll(producer, is_blocked);
  }
  if (rd_kafka_flush(producer, FLUSH_MS)) fail("timed out while waiting for the last records");
  printf("{\"recordsPerSecond\":%.0f,\"p50Ms\":%.1f,\"p99Ms\":%.1f}\n",
    acknowledged / seconds, percentile_ms(0.5), percentile_ms(0.99));
  return 0;
}

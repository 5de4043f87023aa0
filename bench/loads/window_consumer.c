/*
 * Reads the same offset range of partition 0 repeatedly. This is WindowConsumer.java for librdkafka.
 * Prints the total value bytes and the elapsed microseconds.
 *
 * Arguments: bootstrap servers, topic, start offset, end offset (exclusive), passes. One warm-up pass
 * precedes the measured passes.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "rdkafka.h"

#define TIMEOUT_MS 10000

static int64_t now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void fail(const char *reason) {
  fprintf(stderr, "%s\n", reason);
  exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value) {
  char reason[512];
  if (rd_kafka_conf_set(conf, name, value, reason, sizeof(reason)) != RD_KAFKA_CONF_OK) fail(reason);
}

static uint64_t bytes;
static int64_t next;

static void consumed(rd_kafka_message_t *message, void *unused) {
  (void)unused;
  if (message->err) fail(rd_kafka_message_errstr(message));
  bytes += message->len;
  next = message->offset + 1;
}

int main(int argc, char **argv) {
  if (argc != 6) fail("usage: window_consumer BROKERS TOPIC FIRST END PASSES");
  const int64_t first = atoll(argv[3]), end = atoll(argv[4]);
  const int passes = atoi(argv[5]);
  char reason[512];

  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", argv[1]);
  /* Same value as in rdkafka_performance. */
  set(conf, "queued.min.messages", "1000000");
  /* A long-polling fetch at the end of the log must not delay the next pass. */
  set(conf, "fetch.wait.max.ms", "1");
  rd_kafka_t *consumer = rd_kafka_new(RD_KAFKA_CONSUMER, conf, reason, sizeof(reason));
  if (!consumer) fail(reason);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(consumer, argv[2], NULL);
  if (rd_kafka_consume_start(topic, 0, first) == -1) fail("failed to start consuming the partition");

  int64_t begin = 0;
  for (int pass = 0; pass <= passes; pass++) {
    if (pass == 1) {
      begin = now_us();
      bytes = 0;
    }
    if (pass > 0 && rd_kafka_seek(topic, 0, first, TIMEOUT_MS)) fail("seek failed");
    next = first;
    while (next < end) {
      if (rd_kafka_consume_callback(topic, 0, TIMEOUT_MS, consumed, NULL) <= 0) {
        fail("timed out waiting for records");
      }
    }
  }
  printf("%" PRIu64 " bytes in %" PRId64 " us\n", bytes, now_us() - begin);
  rd_kafka_consume_stop(topic, 0);
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(consumer);
  return 0;
}

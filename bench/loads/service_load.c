/*
 * Idempotent producers send keyed, lz4-compressed JSON records at a fixed total rate, and each
 * consumer tails all partitions of the topic, which must be empty. Prints "measuring" after the
 * warm-up, and "measured N records" once every consumer has received every record. That line ends
 * with the median and p99 time from the produce call to the first consumer, in milliseconds.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "rdkafka.h"

#define TIMEOUT_MS 30000
#define CLIENTS_MAX 16

static const char *brokers, *topic;
static int partitions;
static long total;
/* By record ID: when it was produced, and how many seconds later it was consumed. */
static double *produced_at, *latencies;

#define ID_PREFIX "{\"order\":"

static double now_seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static void fail(const char *reason) {
  fprintf(stderr, "%s\n", reason);
  exit(1);
}

static void check(rd_kafka_resp_err_t error) {
  if (error) fail(rd_kafka_err2str(error));
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value) {
  char reason[512];
  if (rd_kafka_conf_set(conf, name, value, reason, sizeof(reason)) != RD_KAFKA_CONF_OK) fail(reason);
}

static rd_kafka_t *create(rd_kafka_type_t type) {
  char reason[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", brokers);
  if (type == RD_KAFKA_PRODUCER) {
    set(conf, "enable.idempotence", "true");
    set(conf, "compression.type", "lz4");
  }
  rd_kafka_t *client = rd_kafka_new(type, conf, reason, sizeof(reason));
  if (client == NULL) fail(reason);
  return client;
}

static void *consume(void *results) {
  rd_kafka_t *consumer = create(RD_KAFKA_CONSUMER);
  rd_kafka_topic_t *handle = rd_kafka_topic_new(consumer, topic, NULL);
  rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
  for (int i = 0; i < partitions; i++) {
    if (rd_kafka_consume_start_queue(handle, i, 0, queue) != 0) check(rd_kafka_last_error());
  }
  for (long received = 0; received < total; received++) {
    rd_kafka_message_t *message = rd_kafka_consume_queue(queue, TIMEOUT_MS);
    if (message == NULL) fail("timed out while waiting for a record");
    check(message->err);
    const long id = atol((char *)message->payload + sizeof(ID_PREFIX) - 1);
    if (results != NULL) ((double *)results)[id] = now_seconds() - produced_at[id];
    rd_kafka_message_destroy(message);
  }
  return NULL;
}

static void produce(rd_kafka_t *producer, long id) {
  char key[32], value[256];
  const int key_bytes = snprintf(key, sizeof(key), "customer-%d", rand() % 100000);
  const int value_bytes = snprintf(
    value, sizeof(value),
    ID_PREFIX "%ld,\"customer\":\"%s\",\"status\":\"created\",\"items\":["
    "{\"product\":%d,\"quantity\":1,\"currency\":\"EUR\"},"
    "{\"product\":%d,\"quantity\":2,\"currency\":\"EUR\"}]}",
    id, key, rand(), rand());
  produced_at[id] = now_seconds();
  check(rd_kafka_producev(
    producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
    RD_KAFKA_V_KEY(key, key_bytes), RD_KAFKA_V_VALUE(value, value_bytes), RD_KAFKA_V_END));
}

static int ascending(const void *a, const void *b) {
  const double difference = *(const double *)a - *(const double *)b;
  return (difference > 0) - (difference < 0);
}

int main(int argc, char **argv) {
  if (argc != 9) {
    fail("usage: service_load BROKERS TOPIC PARTITIONS PRODUCERS CONSUMERS RATE WARMUP_SECONDS SECONDS");
  }
  brokers = argv[1];
  topic = argv[2];
  partitions = atoi(argv[3]);
  const int producer_count = atoi(argv[4]), consumer_count = atoi(argv[5]);
  if (producer_count > CLIENTS_MAX || consumer_count > CLIENTS_MAX) fail("too many clients");
  const double rate = atof(argv[6]);
  const long warmup = rate * atof(argv[7]);
  total = warmup + rate * atof(argv[8]);
  produced_at = calloc(total, sizeof(double));
  latencies = calloc(total, sizeof(double));
  if (produced_at == NULL || latencies == NULL) fail("out of memory");
  setlinebuf(stdout);

  rd_kafka_t *producers[CLIENTS_MAX];
  pthread_t consumers[CLIENTS_MAX];
  for (int i = 0; i < producer_count; i++) producers[i] = create(RD_KAFKA_PRODUCER);
  for (int i = 0; i < consumer_count; i++) {
    void *results = i == 0 ? latencies : NULL;
    if (pthread_create(&consumers[i], NULL, consume, results) != 0) fail("failed to start a consumer");
  }
  const double start = now_seconds();
  for (long sent = 0; sent < total; sent++) {
    while (sent > (now_seconds() - start) * rate) usleep(1000);
    if (sent == warmup) puts("measuring");
    produce(producers[sent % producer_count], sent);
  }
  for (int i = 0; i < producer_count; i++) check(rd_kafka_flush(producers[i], TIMEOUT_MS));
  for (int i = 0; i < consumer_count; i++) pthread_join(consumers[i], NULL);
  const long count = total - warmup;
  double *measured = latencies + warmup;
  qsort(measured, count, sizeof(double), ascending);
  printf("measured %ld records %.2f %.2f\n", count, measured[count / 2] * 1e3, measured[count * 99 / 100] * 1e3);
  return 0;
}

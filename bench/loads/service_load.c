/*
 * Producers send keyed JSON records at a fixed total rate, and each consumer tails all partitions
 * of the topic, which must end at OFFSET. Prints "measuring" after the warm-up, and one line of JSON
 * once every consumer has received every record. service_load.ts describes its fields.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "rdkafka.h"

#define TIMEOUT_MS 30000
#define CLIENTS_MAX 16
#define FIXED_ARGUMENTS 10
#define SLOW_SECONDS 0.010
#define API_PRODUCE 0
#define API_FETCH 1

static const char *brokers, *topic;
static int partitions;
static long total, start_offset;
/* Alternating names and values, followed by NULL. */
static char **producer_configs;
static atomic_long produces, fetches;
/* By record ID: when it was produced, and how many seconds later it was consumed. */
static double *produced_at, *latencies;

#define ID_PREFIX "{\"order\":"

static double seconds_of(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static double now_seconds(void) {
  return seconds_of(CLOCK_MONOTONIC);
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

static rd_kafka_resp_err_t count_request(
  rd_kafka_t *client, int socket, const char *broker, int32_t broker_id, int16_t api_key,
  int16_t version, int32_t correlation_id, size_t size, void *opaque) {
  if (api_key == API_PRODUCE) produces++;
  if (api_key == API_FETCH) fetches++;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t intercept(
  rd_kafka_t *client, const rd_kafka_conf_t *conf, void *opaque, char *reason, size_t size) {
  return rd_kafka_interceptor_add_on_request_sent(client, "count", count_request, NULL);
}

static rd_kafka_t *create(rd_kafka_type_t type) {
  char reason[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  set(conf, "bootstrap.servers", brokers);
  if (type == RD_KAFKA_PRODUCER) {
    for (char **each = producer_configs; *each != NULL; each += 2) set(conf, each[0], each[1]);
  }
  check(rd_kafka_conf_interceptor_add_on_new(conf, "count", intercept, NULL));
  rd_kafka_t *client = rd_kafka_new(type, conf, reason, sizeof(reason));
  if (client == NULL) fail(reason);
  return client;
}

static void *consume(void *results) {
  rd_kafka_t *consumer = create(RD_KAFKA_CONSUMER);
  rd_kafka_topic_t *handle = rd_kafka_topic_new(consumer, topic, NULL);
  rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
  for (int i = 0; i < partitions; i++) {
    if (rd_kafka_consume_start_queue(handle, i, start_offset, queue) != 0) check(rd_kafka_last_error());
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

/* Prints the periods during which a slow record was in flight. */
static void print_stalls(long first) {
  const double to_unix = seconds_of(CLOCK_REALTIME) - now_seconds();
  const char *separator = "";
  for (long id = first; id < total;) {
    const double start = produced_at[id];
    double end = start;
    long records = 0;
    for (; id < total && produced_at[id] <= end; id++) {
      if (latencies[id] <= SLOW_SECONDS) continue;
      records++;
      if (produced_at[id] + latencies[id] > end) end = produced_at[id] + latencies[id];
    }
    if (records == 0) continue;
    printf("%s{\"startMs\":%.0f,\"endMs\":%.0f,\"records\":%ld}",
      separator, (start + to_unix) * 1e3, (end + to_unix) * 1e3, records);
    separator = ",";
  }
}

static void print_results(long first) {
  const long count = total - first;
  printf("{\"records\":%ld,\"produces\":%ld,\"fetches\":%ld,\"stalls\":[", count, produces, fetches);
  print_stalls(first);
  double *measured = latencies + first;
  qsort(measured, count, sizeof(double), ascending);
  printf("],\"p50\":%.2f,\"p99\":%.2f}\n", measured[count / 2] * 1e3, measured[count * 99 / 100] * 1e3);
}

int main(int argc, char **argv) {
  if (argc < FIXED_ARGUMENTS || (argc - FIXED_ARGUMENTS) % 2 != 0) {
    fail("usage: service_load BROKERS TOPIC PARTITIONS PRODUCERS CONSUMERS RATE WARMUP_SECONDS "
      "SECONDS OFFSET [PRODUCER_CONFIG VALUE]...");
  }
  brokers = argv[1];
  topic = argv[2];
  partitions = atoi(argv[3]);
  const int producer_count = atoi(argv[4]), consumer_count = atoi(argv[5]);
  if (producer_count > CLIENTS_MAX || consumer_count > CLIENTS_MAX) fail("too many clients");
  const double rate = atof(argv[6]);
  const long warmup = rate * atof(argv[7]);
  total = warmup + rate * atof(argv[8]);
  start_offset = atol(argv[9]);
  producer_configs = argv + FIXED_ARGUMENTS;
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
    if (sent == warmup) {
      produces = fetches = 0;
      puts("measuring");
    }
    produce(producers[sent % producer_count], sent);
  }
  for (int i = 0; i < producer_count; i++) check(rd_kafka_flush(producers[i], TIMEOUT_MS));
  for (int i = 0; i < consumer_count; i++) pthread_join(consumers[i], NULL);
  print_results(warmup);
  return 0;
}

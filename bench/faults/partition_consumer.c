/*
 * A consumer with default configs reads the new records of partition 0 of a topic, until its standard
 * input closes. It prints the number in each value of `paced_load.c`. Errors go to standard error.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "rdkafka.h"

#define REASON_BYTES_MAX 512
#define NUMBER_BYTES_MAX 20
#define POLL_TIMEOUT_MS 100

static void fail(const char *reason) {
  fprintf(stderr, "%s\n", reason);
  _exit(1);
}

static int is_input_closed(void) {
  struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
  return poll(&input, 1, 0) > 0;
}

int main(int argc, char **argv) {
  if (argc != 3) fail("usage: partition_consumer BOOTSTRAP_SERVERS TOPIC");
  setlinebuf(stdout);
  char reason[REASON_BYTES_MAX];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  if (rd_kafka_conf_set(conf, "bootstrap.servers", argv[1], reason, sizeof(reason))) fail(reason);
  rd_kafka_t *consumer = rd_kafka_new(RD_KAFKA_CONSUMER, conf, reason, sizeof(reason));
  if (consumer == NULL) fail(reason);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(consumer, argv[2], NULL);
  if (topic == NULL || rd_kafka_consume_start(topic, 0, RD_KAFKA_OFFSET_END)) {
    fail(rd_kafka_err2str(rd_kafka_last_error()));
  }
  while (!is_input_closed()) {
    rd_kafka_poll(consumer, 0);
    rd_kafka_message_t *message = rd_kafka_consume(topic, 0, POLL_TIMEOUT_MS);
    if (message == NULL) continue;
    if (message->err) fprintf(stderr, "%s\n", rd_kafka_message_errstr(message));
    else if (message->len >= NUMBER_BYTES_MAX) printf("%.*s\n", NUMBER_BYTES_MAX, (char *)message->payload);
    rd_kafka_message_destroy(message);
  }
  _exit(0);
}

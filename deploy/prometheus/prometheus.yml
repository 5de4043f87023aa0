# Example scrape configuration. On each node, set `takhin.metrics.address` to an address that Prometheus can reach,
# such as 0.0.0.0:9404. Port 8080 belongs to the console and the health checks.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - takhin.rules.yml

scrape_configs:
  # The rules select this job name. List every node, including dedicated controllers.
  - job_name: takhin
    # On a secured node, topic and consumer group metrics require an API key (docs/operate/monitoring.md#metrics).
    #authorization:
    #  credentials_file: /etc/prometheus/takhin.key
    static_configs:
      - targets: [
          "kafka-1.example.org:9404",
          "kafka-2.example.org:9404",
          "kafka-3.example.org:9404",
        ]
        labels:
          # The rules and the dashboard distinguish clusters by this label, so give each its own value.
          kafka_cluster: main
          # Strimzi's Kafka dashboards filter by these labels, and are empty without them.
          strimzi_io_cluster: main
          strimzi_io_name: main-kafka
          namespace: kafka
          container: kafka
    relabel_configs:
      # Strimzi's dashboards identify nodes by pod name, such as main-kafka-1.
      - source_labels: [__address__]
        regex: "kafka-(\\d+).*"
        target_label: kubernetes_pod_name
        replacement: "main-kafka-$1"
    # Confluent's dashboards use different metric names. Uncomment these rules if you use them.
    #metric_relabel_configs:
    #  - source_labels: [__name__]
    #    regex: "(kafka_server_brokertopicmetrics_.*)_total"
    #    target_label: __name__
    #    replacement: "${1}persec"
    #  - source_labels: [__name__]
    #    regex: "kafka_server_socket_server_metrics_(.*)"
    #    target_label: __name__
    #    replacement: "kafka_server_socketservermetrics_$1"
    #  - source_labels: [__name__]
    #    regex: "(.*)idle_percent"
    #    target_label: __name__
    #    replacement: "${1}idlepercent"

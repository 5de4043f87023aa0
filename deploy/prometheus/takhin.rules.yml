# Alerts for Prometheus. `deploy/prometheus/prometheus.yml` shows how nodes are scraped, and names the job.
# Which ones are critical: those that cost data or stop clients, and that nothing mends by itself.
groups:
  - name: takhin
    rules:
      - alert: TakhinDown
        expr: up{job="takhin"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: "A restart takes seconds: read the last log lines. Exit code 1 is a disk, 2 the configuration."

      - alert: TakhinNotServing
        expr: kafka_server_kafkaserver_brokerstate != 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs and serves no clients."
          action: "It recovers logs, or hangs while it stops: see /health. Do not restart it."

      - alert: TakhinRestarts
        expr: changes(process_start_time_seconds{job="takhin"}[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} starts again and again."
          action: "Something ends it: look for a memory limit or a liveness probe that is too strict."

      - alert: TakhinPartitionsOffline
        expr: >-
          kafka_server_replicamanager_offlinereplicacount > 0
          or kafka_controller_kafkacontroller_offlinepartitionscount > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions cannot be used, says {{ $labels.instance }}."
          action: "The log names the file that is damaged, or the brokers that are missing."

      - alert: TakhinLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: { severity: critical }
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed."
          action: "Make room or mend the disk, then restart the node."

      - alert: TakhinDiskAlmostFull
        expr: takhin_log_directory_free_bytes / takhin_log_directory_size_bytes < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} is almost full."
          action: "A full disk goes offline as a whole: lower the retention, or move partitions."

      - alert: TakhinDiskFullWithinADay
        expr: >-
          predict_linear(takhin_log_directory_free_bytes[6h], 86400) < 0
          and takhin_log_directory_free_bytes / takhin_log_directory_size_bytes < 0.5
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} will be full within a day."
          action: "Find the topic that grows: kafka_log_log_size, by topic."

      - alert: TakhinNoController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "There are {{ $value }} active controllers."
          action: "Topics and leaders cannot change. A majority of the controllers must run and reach each other."

      - alert: TakhinUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Writes with acks=all are refused for {{ $value }} partitions of {{ $labels.instance }}."
          action: "Bring back the brokers that have their other replicas."

      - alert: TakhinUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have replicas out of sync."
          action: "That is longer than any restart: look at disk and network of the followers."

      - alert: TakhinRequestErrors
        expr: >-
          sum by (instance, request) (rate(kafka_network_requestmetrics_errors_total{request=~"Produce|Fetch|OffsetCommit",error!~"NONE|NOT_LEADER_OR_FOLLOWER|FETCH_SESSION_.*|INVALID_FETCH_SESSION_EPOCH|REBALANCE_IN_PROGRESS|ILLEGAL_GENERATION"}[5m]))
          / sum by (instance, request) (rate(kafka_network_requestmetrics_errors_total{request=~"Produce|Fetch|OffsetCommit"}[5m]))
          > 0.01
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.request }} fails on {{ $labels.instance }}."
          action: "Clients do not get over these by themselves. Split the metric by error."

      - alert: TakhinSlowProduce
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (
          rate(takhin_request_duration_seconds_bucket{request="Produce"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Producers wait {{ $value | humanizeDuration }} for {{ $labels.instance }}."
          action: "Their buffers fill. Look at the event loop, the disk, and what else runs on the machine."

      - alert: TakhinEventLoopBusy
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent < 0.1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is busy all the time."
          action: "Every client waits for every other: larger batches, quotas, or another node."

      - alert: TakhinMetricsRestricted
        expr: takhin_metrics_restricted == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} omits the metrics of topics and groups, so consumer lag alerts cannot fire."
          action: "Scrape with a valid API key that has DESCRIBE on the cluster: see docs/operations.md."

      - alert: TakhinGroupLagUnknown
        expr: takhin_consumergroup_lag_unknown_partitions > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The lag of {{ $labels.consumergroup }} in {{ $labels.topic }} is unknown, so its lag alerts cannot fire."
          action: "Partitions of the topic are unavailable: find them with takhin cluster status."

      - alert: TakhinGroupBehind
        expr: >-
          sum by (consumergroup, topic) (kafka_consumergroup_lag_sum)
          / on (topic) group_left ()
          sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{topic!=""}[15m]))
          > 600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}."
          action: "More consumers, up to one for each partition, or faster ones."

      - alert: TakhinGroupStands
        expr: >-
          sum by (consumergroup, topic) (kafka_consumergroup_lag_sum) > 0
          and sum by (consumergroup, topic) (changes(kafka_consumergroup_current_offset[15m])) == 0
          and on (consumergroup) sum by (consumergroup) (kafka_consumergroup_members) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.consumergroup }} does not get on in {{ $labels.topic }}."
          action: "It may meet a record that it cannot process: look at the one at its committed offset."

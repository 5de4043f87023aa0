# Test cases by alert. It must be firing in the last minute of `fires`, and must never fire on `silent`.
# One value per minute: 0x5 is six zeros, 0+60x9 starts at 0 and adds 60 nine times, and _ is a missing value.
# The last value repeats. The job is takhin by default. Alerts that depend on each other are in incidents.yaml.
TakhinNotServing:
  fires: { 'kafka_server_kafkaserver_brokerstate{instance="a"}': "2x11" }
  silent: { 'kafka_server_kafkaserver_brokerstate{instance="a"}': "1 2x8 3x20 6" }

TakhinCertificateExpiring:
  fires: { 'takhin_certificate_remaining_seconds{instance="a",listener="SSL"}': "172800x9" }
  silent: { 'takhin_certificate_remaining_seconds{instance="a",listener="SSL"}': "2592000x9" }

TakhinCredentialReloadFailed:
  fires: { 'takhin_credential_reload_failures{instance="a"}': "0 1x9" }
  silent: { 'takhin_credential_reload_failures{instance="a"}': "0 1 1 0x9" }

TakhinRestarts:
  fires: { 'process_start_time_seconds{instance="a"}': "100x3 200x3 300x3 400" }
  silent: { 'process_start_time_seconds{instance="a"}': "100x3 200x3 300x70 400" }

TakhinLogDirectoryOffline:
  fires: { 'kafka_log_logmanager_offlinelogdirectorycount{instance="a"}': "0 1" }
  silent: { 'kafka_log_logmanager_offlinelogdirectorycount{instance="a"}': "0x9" }

TakhinDiskAlmostFull:
  fires:
    'takhin_log_directory_free_bytes{instance="a",logDirectory="/d"}': "20 9x5"
    'takhin_log_directory_size_bytes{instance="a",logDirectory="/d"}': "100x6"
  silent:
    'takhin_log_directory_free_bytes{instance="a",logDirectory="/d"}': "20 9x3 11x9"
    'takhin_log_directory_size_bytes{instance="a",logDirectory="/d"}': "100x13"

TakhinDiskFullWithinADay:
  fires:
    'takhin_log_directory_free_bytes{instance="a",logDirectory="/d"}': "49000-100x90"
    'takhin_log_directory_size_bytes{instance="a",logDirectory="/d"}': "100000x90"
  silent:
    # One disk fills slowly, and the other is more than half free.
    'takhin_log_directory_free_bytes{instance="a",logDirectory="/d"}': "49000-10x90"
    'takhin_log_directory_size_bytes{instance="a",logDirectory="/d"}': "100000x90"
    'takhin_log_directory_free_bytes{instance="a",logDirectory="/e"}': "90000-100x90"
    'takhin_log_directory_size_bytes{instance="a",logDirectory="/e"}': "100000x90"

TakhinDiskFull:
  fires:
    'takhin_log_directory_full{instance="a",logDirectory="/d"}': "0 1x2"
  silent:
    'takhin_log_directory_full{instance="a",logDirectory="/d"}': "0 1 0x5"

TakhinDiskStalled:
  fires:
    'takhin_log_directory_stalled_seconds{instance="a",logDirectory="/d"}': "0 40x3"
  silent:
    'takhin_log_directory_stalled_seconds{instance="a",logDirectory="/d"}': "0 5x5 40 40 0"

TakhinReplicaUnrepairable:
  fires:
    'takhin_damaged_replicas{instance="a",state="lost"}': "0 1"
  silent:
    'takhin_damaged_replicas{instance="a",state="lost"}': "0x5"

TakhinRecordsLost:
  fires:
    'takhin_records_lost_partitions{instance="a"}': "0 1"
  silent:
    'takhin_records_lost_partitions{instance="a"}': "0x5"

TakhinTransactionHanging:
  fires:
    'kafka_server_replicamanager_partitionswithlatetransactionscount{instance="a"}': "0 1"
  silent:
    'kafka_server_replicamanager_partitionswithlatetransactionscount{instance="a"}': "0x5"

TakhinTransactionInDoubt:
  fires:
    'takhin_transaction_in_doubt_partitions{instance="a"}': "0 1"
  silent:
    'takhin_transaction_in_doubt_partitions{instance="a"}': "0x5"

TakhinReplicaDamaged:
  fires:
    'takhin_damaged_replicas{instance="a",state="waiting"}': "0 1x11"
  silent:
    'takhin_damaged_replicas{instance="a",state="waiting"}': "0 1x5 0x9"

TakhinMetadataDamaged:
  fires:
    'takhin_metadata_damaged{instance="a"}': "0 1x2"
  silent:
    'takhin_metadata_damaged{instance="a"}': "0 1 0x5"

TakhinReplicaRepaired:
  fires:
    'takhin_replica_repairs_total{instance="a"}': "1x3"
    'process_start_time_seconds{instance="a"}': "0x3"
  silent:
    'takhin_replica_repairs_total{instance="a"}': "1x9"
    'process_start_time_seconds{instance="a"}': "-9000x9"

TakhinMetadataRepaired:
  fires:
    'takhin_metadata_repairs_total{instance="a"}': "1x3"
    'process_start_time_seconds{instance="a"}': "0x3"
  silent:
    'takhin_metadata_repairs_total{instance="a"}': "1x9"
    'process_start_time_seconds{instance="a"}': "-9000x9"

TakhinScrubOverdue:
  fires:
    'takhin_last_scrub_timestamp_seconds{instance="a"}': "-3000000x62"
    'process_start_time_seconds{instance="a"}': "0x62"
    'takhin_scrub_enabled{instance="a"}': "1x62"
  silent:
    'takhin_last_scrub_timestamp_seconds{instance="a"}': "0x62"
    'process_start_time_seconds{instance="a"}': "-3000000x62"
    'takhin_scrub_enabled{instance="a"}': "1x62"

TakhinHeapAlmostFull:
  fires:
    'takhin_heap_used_bytes{instance="a"}': "50 90x5"
    'takhin_heap_limit_bytes{instance="a"}': "100x4"
  silent:
    'takhin_heap_used_bytes{instance="a"}': "50 90 50x2"
    'takhin_heap_limit_bytes{instance="a"}': "100x4"

TakhinBudgetFilling:
  fires:
    'takhin_budget_used{instance="a",budget="groups"}': "50 70x6"
    'takhin_budget_limit{instance="a",budget="groups"}': "100x7"
  silent:
    'takhin_budget_used{instance="a",budget="transactional_ids"}': "60 90 60x7"
    'takhin_budget_limit{instance="a",budget="transactional_ids"}': "100x9"

TakhinProducersEvicted:
  fires:
    'takhin_producer_state_evictions_total{instance="a"}': "0 0 512"
  silent:
    'takhin_producer_state_evictions_total{instance="a"}': "512x9"

TakhinHealthProblem:
  fires:
    'takhin_health_problem{instance="a",code="keyMissing"}': "1x20"
  silent:
    'takhin_health_problem{instance="a",code="replicaCopying"}': "1x20"

TakhinLogLinesDropped:
  fires:
    'takhin_log_lines_dropped_total{instance="a"}': "0 0 9"
  silent:
    'takhin_log_lines_dropped_total{instance="a"}': "9x9"

TakhinUnderMinIsr:
  fires: { 'kafka_server_replicamanager_underminisrpartitioncount{instance="a"}': "0 3x3" }
  silent: { 'kafka_server_replicamanager_underminisrpartitioncount{instance="a"}': "0 3 0x9" }

TakhinUnderReplicated:
  fires: { 'kafka_server_replicamanager_underreplicatedpartitions{instance="a"}': "0 5x15" }
  silent: { 'kafka_server_replicamanager_underreplicatedpartitions{instance="a"}': "0 5x13 0x9" }

TakhinRequestErrors:
  fires:
    'kafka_network_requestmetrics_errors_total{instance="a",request="Produce",error="NONE"}': "0+900x20"
    'kafka_network_requestmetrics_errors_total{instance="a",request="Produce",error="NOT_ENOUGH_REPLICAS"}': "0+100x20"
  silent:
    # Clients recover from leader changes automatically, and a low error rate is normal.
    'kafka_network_requestmetrics_errors_total{instance="a",request="Produce",error="NONE"}': "0+900x20"
    'kafka_network_requestmetrics_errors_total{instance="a",request="Produce",error="NOT_LEADER_OR_FOLLOWER"}': "0+100x20"
    'kafka_network_requestmetrics_errors_total{instance="a",request="Produce",error="MESSAGE_TOO_LARGE"}': "0+1x20"
    'kafka_network_requestmetrics_errors_total{instance="a",request="Metadata",error="UNKNOWN_TOPIC_OR_PARTITION"}': "0+100x20"

TakhinSlowProduce:
  fires:
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="0.5"}': "0+90x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="1"}': "0+100x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="+Inf"}': "0+100x20"
  silent:
    # Fetch requests long-poll, so high latency is normal for them.
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="0.5"}': "0+100x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="1"}': "0+100x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Produce",le="+Inf"}': "0+100x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Fetch",le="0.5"}': "0x20"
    'takhin_request_duration_seconds_bucket{instance="a",request="Fetch",le="+Inf"}': "0+100x20"

TakhinEventLoopBusy:
  fires: {
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{instance="a"}': "0.5 0.05x15",
  }
  silent: {
    'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{instance="a"}': "0.05x10 0.4 0.05x10",
  }

TakhinMetricsRestricted:
  fires: { 'takhin_metrics_restricted{instance="a"}': "0 1x10" }
  silent: { 'takhin_metrics_restricted{instance="a"}': "0 1x3 0x20" }

TakhinObjectStoreFailing:
  fires: { 'takhin_remote_failing_operations{instance="a"}': "0 2x11" }
  silent: { 'takhin_remote_failing_operations{instance="a"}': "0 2x8 0 1x8" }

TakhinUploadsLate:
  fires: { 'takhin_remote_overdue_partitions{instance="a"}': "0 1x16" }
  silent: { 'takhin_remote_overdue_partitions{instance="a"}': "0 1x13 0x5" }

TakhinLeaderAwaitsStore:
  fires: { 'takhin_remote_held_partitions{instance="a"}': "0 1x3" }
  silent: { 'takhin_remote_held_partitions{instance="a"}': "0 1 0x5" }

TakhinGroupLagUnknown:
  fires:
    'takhin_consumergroup_lag_unknown_partitions{instance="a",consumergroup="g",topic="t"}': "1x20"
  silent:
    'takhin_consumergroup_lag_unknown_partitions{instance="a",consumergroup="g",topic="t"}': "1x2 _x20"

TakhinDeadLettersBlocked:
  fires:
    'takhin_share_dead_letter_blocked_partitions{instance="a"}': "1x20"
  silent:
    'takhin_share_dead_letter_blocked_partitions{instance="a"}': "1x2 0x18"

TakhinConnectTaskFailed:
  fires: { 'takhin_connect_tasks{instance="a",state="FAILED"}': "0 1x3" }
  silent:
    'takhin_connect_tasks{instance="a",state="FAILED"}': "0 1 0x3"
    'takhin_connect_tasks{instance="a",state="RUNNING"}': "1x4"

TakhinConnectTaskProblem:
  fires: { 'takhin_connect_task_problems{instance="a",connector="c",task="0"}': "0 1x10" }
  silent: { 'takhin_connect_task_problems{instance="a",connector="c",task="0"}': "0 1 0x10" }

TakhinConnectTaskRestarting:
  fires: { 'takhin_connect_task_restarts_total{instance="a",connector="c",task="0"}': "0+2x20" }
  silent: { 'takhin_connect_task_restarts_total{instance="a",connector="c",task="0"}': "0 5x20" }

TakhinMirrorFailed:
  fires: { 'takhin_mirror_topics{instance="a",state="failed"}': "0 1x3" }
  silent: { 'takhin_mirror_topics{instance="a",state="mirroring"}': "1x4" }

TakhinMirrorSourceWritten:
  fires: { 'takhin_mirror_problems{instance="a",code="mirrorSourceWritten"}': "0 1x3" }
  silent: { 'takhin_mirror_problems{instance="a",code="mirrorSourceWritten"}': "0x4" }

TakhinMirrorProblem:
  fires: { 'takhin_mirror_problems{instance="a",code="mirrorStalled"}': "0 1x10" }
  silent: { 'takhin_mirror_problems{instance="a",code="mirrorTopicSealed"}': "0 1 0x10" }

TakhinMirrorLagGrowing:
  fires: { 'takhin_mirror_lag_records{instance="a"}': "0+1000x50" }
  # The initial copy has a large lag that shrinks.
  silent: { 'takhin_mirror_lag_records{instance="a"}': "0 9000000-1000x50" }

TakhinBudgetFull:
  fires:
    'takhin_budget_used{instance="a",budget="groups"}': "50 99x5"
    'takhin_budget_limit{instance="a",budget="groups"}': "100"
  silent:
    'takhin_budget_used{instance="a",budget="producers"}': "100x9"
    'takhin_budget_limit{instance="a",budget="producers"}': "100"

TakhinMetricsOmitted:
  fires: { 'takhin_metrics_series_left_out{family="takhin_consumergroup_wait_seconds"}': "9x10" }
  silent: { 'takhin_metrics_series_left_out{family="kafka_consumergroup_lag"}': "9x20" }

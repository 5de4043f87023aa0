/**
 * The source files whose decisions delete, truncate, acknowledge, elect or authorize. An entry is a
 * directory and the names of files in it; a directory without names stands for all of its files.
 */
export const SCOPE: Readonly<Record<string, string>> = {
  // Delete and truncate.
  "cluster/disk_pressure": "deleted_topics prompt_retention",
  "cluster/log_dirs": "claimed_directories replica_moves vanished_logs",
  "cluster/remote_restore": "fence retention",
  "cluster/repair": "replica_copies replica_repairs",
  "cluster/tiering": `checkpoint_task evicted_batches leader_work manifest_writer object_audit
    object_cleanup offset_changes ownership reconciliation store_claim tiered_partition
    topic_sweeper uploader`,
  "raft/log": `listener_delivery log_check log_start quarantine raft_log replica_checkpoint salvage
    snapshot_writer torn_tail`,
  "raft/repair": "open_log",
  "storage/backup": "inspect_segment_file target_directory transaction_cut trim_partition",
  "storage/cleaner": "batch_filter clean_log cleanable cleaned_segment cleaned_transactions",
  "storage/integrity": "inventory repair_segment repair_transactions startup_check",
  "storage/log": `leader_epoch_cache log log_appending log_integrity log_loader log_offsets log_sync
    log_trimming log_truncation missing_segments purges remote_restart retention swap_recovery
    sync_progress`,
  "storage/manager": `checkpoint_file checkpointed_truncation deleted_logs directory_checkpoints
    directory_failures future_log future_logs log_closing log_flusher log_manager log_opener
    partition_directories retention_work`,
  "storage/recovery": "examine_segment recover_log recovery_damage recovery_table repair_log",
  "storage/remote": "remote_retention",
  "storage/segment": `log_segments read_checks segment segment_integrity segment_loader
    transaction_index`,
  "storage/space": "scavenger",
  // Acknowledge.
  "broker/handlers": `21_delete_records 23_offset_for_leader_epoch 27_write_txn_markers
    58_envelope`,
  "broker/produce": "acknowledgment append_in_order append_request verify_transactions",
  "broker/share/leader": "acknowledge leader_partition",
  "broker/transactions": "marker_channel write_markers",
  "cluster/replicas": `delete_records mirror_guards partition pending_log_deletions replica_manager
    startup_logs`,
  "cluster/replication": `follower follower_checks follower_log isr isr_proposals leadership
    log_comparison missed_purges preserved_segments replica_fetcher`,
  "connect/connectors/iceberg": "offsets snapshots table_writer",
  "coordinator/group/classic": "leaves offset_rules static_rejoins syncs",
  "coordinator/group/consumer": "fencing member_resolution offset_checks",
  "coordinator/group/modern": "epochs member_timeouts offset_checks static_members",
  "coordinator/group/offsets": "commit deletion expiration transactional_commit",
  "coordinator/runtime": "deferred_responses partition_runtime record_writer",
  "coordinator/share/partition": "acknowledgements share_partition",
  "coordinator/share/state": "merge share_states",
  "coordinator/transaction": "early_expiration transaction_markers transaction_shard transitions",
  "sdk/queue/delayed": "forwarder",
  "storage/producer": "producer_checks producer_state",
  // Elect.
  "cluster/controller": `acls alter_partition broker_heartbeat_manager brokers delete_topics
    min_isr/change offline_directories partition_updates partitions periodic_elections`,
  "raft": "election_store quorum_driver",
  "raft/consensus": "fetcher followers leadership log_divergence quorum voting",
  "raft/membership": "voter_changes",
  // Authorize.
  "broker/authorization": "",
  "security": "acl acl_filter acl_host acl_index authorizer revocations",
};

export function filesInScope(paths: readonly string[]): string[] {
  return Object.entries(SCOPE).flatMap(([directory, names]) =>
    names === ""
      ? paths.filter((path) => path.startsWith(`${directory}/`))
      : names.split(/\s+/).map((name) => `${directory}/${name}.ts`)
  );
}

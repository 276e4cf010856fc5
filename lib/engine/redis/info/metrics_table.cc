#include "lib/engine/redis/info/metrics_table.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace mainstay::engine::redis {
namespace {

using metrics::Type;

// Sorted by key.
constexpr InfoMetric kInfo[] = {
    {"acl_access_denied_auth", "redis_acl_access_denied_auth_total", Type::kCounter},
    {"acl_access_denied_channel", "redis_acl_access_denied_channel_total", Type::kCounter},
    {"acl_access_denied_cmd", "redis_acl_access_denied_cmd_total", Type::kCounter},
    {"acl_access_denied_key", "redis_acl_access_denied_key_total", Type::kCounter},
    {"active_defrag_hits", "redis_defrag_hits", Type::kGauge},
    {"active_defrag_key_hits", "redis_defrag_key_hits", Type::kGauge},
    {"active_defrag_key_misses", "redis_defrag_key_misses", Type::kGauge},
    {"active_defrag_misses", "redis_defrag_misses", Type::kGauge},
    {"active_defrag_running", "redis_active_defrag_running", Type::kGauge},
    {"allocator_active", "redis_allocator_active_bytes", Type::kGauge},
    {"allocator_allocated", "redis_allocator_allocated_bytes", Type::kGauge},
    {"allocator_frag_bytes", "redis_allocator_frag_bytes", Type::kGauge},
    {"allocator_frag_ratio", "redis_allocator_frag_ratio", Type::kGauge},
    {"allocator_muzzy", "redis_allocator_muzzy_bytes", Type::kGauge},
    {"allocator_resident", "redis_allocator_resident_bytes", Type::kGauge},
    {"allocator_rss_bytes", "redis_allocator_rss_bytes", Type::kGauge},
    {"allocator_rss_ratio", "redis_allocator_rss_ratio", Type::kGauge},
    {"aof_base_size", "redis_aof_base_size_bytes", Type::kGauge},
    {"aof_buffer_length", "redis_aof_buffer_length", Type::kGauge},
    {"aof_current_rewrite_time_sec", "redis_aof_current_rewrite_duration_sec", Type::kGauge},
    {"aof_current_size", "redis_aof_current_size_bytes", Type::kGauge},
    {"aof_delayed_fsync", "redis_aof_delayed_fsync", Type::kGauge},
    {"aof_enabled", "redis_aof_enabled", Type::kGauge},
    {"aof_last_bgrewrite_status", "redis_aof_last_bgrewrite_status", Type::kGauge},
    {"aof_last_cow_size", "redis_aof_last_cow_size_bytes", Type::kGauge},
    {"aof_last_rewrite_time_sec", "redis_aof_last_rewrite_duration_sec", Type::kGauge},
    {"aof_last_write_status", "redis_aof_last_write_status", Type::kGauge},
    {"aof_pending_bio_fsync", "redis_aof_pending_bio_fsync", Type::kGauge},
    {"aof_pending_rewrite", "redis_aof_pending_rewrite", Type::kGauge},
    {"aof_rewrite_buffer_length", "redis_aof_rewrite_buffer_length", Type::kGauge},
    {"aof_rewrite_in_progress", "redis_aof_rewrite_in_progress", Type::kGauge},
    {"aof_rewrite_scheduled", "redis_aof_rewrite_scheduled", Type::kGauge},
    {"aof_rewrites_consecutive_failures", "redis_aof_rewrites_consecutive_failures", Type::kGauge, true},
    {"async_loading", "redis_async_loading", Type::kGauge},
    {"blocked_clients", "redis_blocked_clients", Type::kGauge},
    {"client_biggest_input_buf", "redis_client_biggest_input_buf", Type::kGauge},
    {"client_longest_output_list", "redis_client_longest_output_list", Type::kGauge},
    {"client_output_buffer_limit_disconnections", "redis_client_output_buffer_limit_disconnections_total",
     Type::kCounter},
    {"client_query_buffer_limit_disconnections", "redis_client_query_buffer_limit_disconnections_total",
     Type::kCounter},
    {"client_recent_max_input_buffer", "redis_client_recent_max_input_buffer_bytes", Type::kGauge},
    {"client_recent_max_output_buffer", "redis_client_recent_max_output_buffer_bytes", Type::kGauge},
    {"clients_in_timeout_table", "redis_clients_in_timeout_table", Type::kGauge},
    {"configured_hz", "redis_configured_hz", Type::kGauge},
    {"connected_clients", "redis_connected_clients", Type::kGauge},
    {"connected_slaves", "redis_connected_slaves", Type::kGauge},
    {"current_cow_size", "redis_current_cow_size_bytes", Type::kGauge, true},
    {"current_eviction_exceeded_time", "redis_current_eviction_exceeded_time_ms", Type::kGauge},
    {"dump_payload_sanitizations", "redis_dump_payload_sanitizations", Type::kCounter},
    {"eventloop_cycles", "redis_eventloop_cycles_total", Type::kCounter},
    {"eventloop_duration_cmd_sum", "redis_eventloop_duration_cmd_sum_usec_total", Type::kCounter},
    {"eventloop_duration_sum", "redis_eventloop_duration_sum_usec_total", Type::kCounter},
    {"evicted_clients", "redis_evicted_clients_total", Type::kCounter},
    {"evicted_keys", "redis_evicted_keys_total", Type::kCounter},
    {"evicted_scripts", "redis_evicted_scripts_total", Type::kCounter},
    {"expire_cycle_cpu_milliseconds", "redis_expire_cycle_cpu_time_ms_total", Type::kCounter},
    {"expired_keys", "redis_expired_keys_total", Type::kCounter},
    {"expired_stale_perc", "redis_expired_stale_percentage", Type::kGauge},
    {"expired_subkeys", "redis_expired_subkeys_total", Type::kCounter},
    {"expired_time_cap_reached_count", "redis_expired_time_cap_reached_total", Type::kCounter},
    {"hz", "redis_hz", Type::kGauge},
    {"instantaneous_eventloop_cycles_per_sec", "redis_instantaneous_eventloop_cycles_per_sec", Type::kGauge},
    {"instantaneous_eventloop_duration_usec", "redis_instantaneous_eventloop_duration_usec", Type::kGauge},
    {"io_threaded_reads_processed", "redis_io_threaded_reads_processed", Type::kCounter},
    {"io_threaded_writes_processed", "redis_io_threaded_writes_processed", Type::kCounter},
    {"io_threads_active", "redis_io_threads_active", Type::kGauge},
    {"keyspace_hits", "redis_keyspace_hits_total", Type::kCounter},
    {"keyspace_misses", "redis_keyspace_misses_total", Type::kCounter},
    {"lazyfree_pending_objects", "redis_lazyfree_pending_objects", Type::kGauge},
    {"lazyfreed_objects", "redis_lazyfreed_objects", Type::kGauge},
    {"loading", "redis_loading_dump_file", Type::kGauge},
    {"loading_eta_seconds", "redis_loading_eta_seconds", Type::kGauge, true},
    {"loading_loaded_bytes", "redis_loading_loaded_bytes", Type::kGauge, true},
    {"loading_total_bytes", "redis_loading_total_bytes", Type::kGauge, true},
    {"master_repl_offset", "redis_master_repl_offset", Type::kGauge},
    {"maxclients", "redis_max_clients", Type::kGauge},
    {"maxmemory", "redis_memory_max_bytes", Type::kGauge},
    {"mem_aof_buffer", "redis_mem_aof_buffer_bytes", Type::kGauge},
    {"mem_clients_normal", "redis_mem_clients_normal", Type::kGauge},
    {"mem_clients_slaves", "redis_mem_clients_slaves", Type::kGauge},
    {"mem_cluster_links", "redis_mem_cluster_links_bytes", Type::kGauge},
    {"mem_fragmentation_bytes", "redis_mem_fragmentation_bytes", Type::kGauge},
    {"mem_fragmentation_ratio", "redis_mem_fragmentation_ratio", Type::kGauge},
    {"mem_not_counted_for_evict", "redis_mem_not_counted_for_eviction_bytes", Type::kGauge},
    {"mem_overhead_db_hashtable_rehashing", "redis_mem_overhead_db_hashtable_rehashing_bytes", Type::kGauge},
    {"mem_replicas_repl_buffer", "redis_mem_replicas_repl_buffer_bytes", Type::kGauge, true},
    {"mem_replication_backlog", "redis_mem_replication_backlog_bytes", Type::kGauge},
    {"mem_total_replication_buffers", "redis_mem_total_replication_buffers_bytes", Type::kGauge},
    {"migrate_cached_sockets", "redis_migrate_cached_sockets_total", Type::kGauge},
    {"min_slaves_good_slaves", "redis_min_slaves_good_slaves", Type::kGauge, true},
    {"module_fork_in_progress", "redis_module_fork_in_progress", Type::kGauge},
    {"module_fork_last_cow_size", "redis_module_fork_last_cow_size", Type::kGauge},
    {"number_of_cached_scripts", "redis_number_of_cached_scripts", Type::kGauge},
    {"number_of_functions", "redis_number_of_functions", Type::kGauge},
    {"number_of_libraries", "redis_number_of_libraries", Type::kGauge},
    {"process_id", "redis_process_id", Type::kGauge},
    {"pubsub_channels", "redis_pubsub_channels", Type::kGauge},
    {"pubsub_clients", "redis_pubsub_clients", Type::kGauge},
    {"pubsub_patterns", "redis_pubsub_patterns", Type::kGauge},
    {"pubsubshard_channels", "redis_pubsubshard_channels", Type::kGauge},
    {"rdb_bgsave_in_progress", "redis_rdb_bgsave_in_progress", Type::kGauge},
    {"rdb_changes_since_last_save", "redis_rdb_changes_since_last_save", Type::kGauge},
    {"rdb_current_bgsave_time_sec", "redis_rdb_current_bgsave_duration_sec", Type::kGauge},
    {"rdb_last_bgsave_status", "redis_rdb_last_bgsave_status", Type::kGauge},
    {"rdb_last_bgsave_time_sec", "redis_rdb_last_bgsave_duration_sec", Type::kGauge},
    {"rdb_last_cow_size", "redis_rdb_last_cow_size_bytes", Type::kGauge},
    {"rdb_last_load_keys_expired", "redis_rdb_last_load_expired_keys", Type::kGauge},
    {"rdb_last_load_keys_loaded", "redis_rdb_last_load_loaded_keys", Type::kGauge},
    {"rdb_last_save_time", "redis_rdb_last_save_timestamp_seconds", Type::kGauge},
    {"rdb_saves", "redis_rdb_saves_total", Type::kGauge},
    {"rejected_connections", "redis_rejected_connections_total", Type::kCounter},
    {"repl_backlog_active", "redis_repl_backlog_is_active", Type::kGauge},
    {"repl_backlog_first_byte_offset", "redis_repl_backlog_first_byte_offset", Type::kGauge},
    {"repl_backlog_histlen", "redis_repl_backlog_history_bytes", Type::kGauge},
    {"repl_backlog_size", "redis_replication_backlog_bytes", Type::kGauge},
    {"replicas_repl_buffer_peak", "redis_replicas_repl_buffer_peak_bytes", Type::kGauge, true},
    {"replicas_repl_buffer_size", "redis_replicas_repl_buffer_size_bytes", Type::kGauge, true},
    {"replicas_waiting_psync", "redis_replicas_waiting_psync", Type::kGauge, true},
    {"reply_buffer_expands", "redis_reply_buffer_expands_total", Type::kCounter},
    {"reply_buffer_shrinks", "redis_reply_buffer_shrinks_total", Type::kCounter},
    {"second_repl_offset", "redis_second_repl_offset", Type::kGauge},
    {"slave_expires_tracked_keys", "redis_slave_expires_tracked_keys", Type::kGauge},
    {"slave_priority", "redis_slave_priority", Type::kGauge},
    {"sync_full", "redis_replica_resyncs_full", Type::kGauge},
    {"sync_partial_err", "redis_replica_partial_resync_denied", Type::kGauge},
    {"sync_partial_ok", "redis_replica_partial_resync_accepted", Type::kGauge},
    {"total_blocking_keys", "redis_total_blocking_keys", Type::kGauge},
    {"total_blocking_keys_on_nokey", "redis_total_blocking_keys_on_nokey", Type::kGauge},
    {"total_commands_processed", "redis_commands_processed_total", Type::kCounter},
    {"total_connections_received", "redis_connections_received_total", Type::kCounter},
    {"total_error_replies", "redis_total_error_replies", Type::kCounter},
    {"total_eviction_exceeded_time", "redis_eviction_exceeded_time_ms_total", Type::kCounter},
    {"total_forks", "redis_forks_total", Type::kCounter, true},
    {"total_net_input_bytes", "redis_net_input_bytes_total", Type::kCounter},
    {"total_net_output_bytes", "redis_net_output_bytes_total", Type::kCounter},
    {"total_net_repl_input_bytes", "redis_net_repl_input_bytes_total", Type::kCounter},
    {"total_net_repl_output_bytes", "redis_net_repl_output_bytes_total", Type::kCounter},
    {"total_reads_processed", "redis_total_reads_processed", Type::kCounter},
    {"total_system_memory", "redis_total_system_memory_bytes", Type::kGauge},
    {"total_watched_keys", "redis_total_watched_keys", Type::kGauge},
    {"total_writes_processed", "redis_total_writes_processed", Type::kCounter},
    {"tracking_clients", "redis_tracking_clients", Type::kGauge},
    {"tracking_total_items", "redis_tracking_total_items", Type::kGauge},
    {"tracking_total_keys", "redis_tracking_total_keys", Type::kGauge},
    {"tracking_total_prefixes", "redis_tracking_total_prefixes", Type::kGauge},
    {"unexpected_error_replies", "redis_unexpected_error_replies", Type::kCounter},
    {"uptime_in_seconds", "redis_uptime_in_seconds", Type::kGauge},
    {"used_active_time_main_thread", "redis_active_time_main_thread_seconds_total", Type::kCounter},
    {"used_cpu_sys", "redis_cpu_sys_seconds_total", Type::kCounter},
    {"used_cpu_sys_children", "redis_cpu_sys_children_seconds_total", Type::kCounter},
    {"used_cpu_sys_main_thread", "redis_cpu_sys_main_thread_seconds_total", Type::kCounter},
    {"used_cpu_user", "redis_cpu_user_seconds_total", Type::kCounter},
    {"used_cpu_user_children", "redis_cpu_user_children_seconds_total", Type::kCounter},
    {"used_cpu_user_main_thread", "redis_cpu_user_main_thread_seconds_total", Type::kCounter},
    {"used_memory", "redis_memory_used_bytes", Type::kGauge},
    {"used_memory_dataset", "redis_memory_used_dataset_bytes", Type::kGauge},
    {"used_memory_functions", "redis_memory_used_functions_bytes", Type::kGauge},
    {"used_memory_lua", "redis_memory_used_lua_bytes", Type::kGauge},
    {"used_memory_overhead", "redis_memory_used_overhead_bytes", Type::kGauge},
    {"used_memory_peak", "redis_memory_used_peak_bytes", Type::kGauge},
    {"used_memory_rss", "redis_memory_used_rss_bytes", Type::kGauge},
    {"used_memory_scripts", "redis_memory_used_scripts_bytes", Type::kGauge},
    {"used_memory_scripts_eval", "redis_memory_used_scripts_eval_bytes", Type::kGauge},
    {"used_memory_startup", "redis_memory_used_startup_bytes", Type::kGauge},
    {"used_memory_vm_eval", "redis_memory_used_vm_eval_bytes", Type::kGauge},
    {"used_memory_vm_functions", "redis_memory_used_vm_functions_bytes", Type::kGauge},
    {"used_memory_vm_total", "redis_memory_used_vm_total", Type::kGauge},
    {"watching_clients", "redis_watching_clients", Type::kGauge},
};

// In the order of FamilyId.
constexpr FamilyText kFamilies[] = {
    {"redis_instance_info", Type::kGauge,
     "role, redis_version, redis_build_id, redis_mode, os, maxmemory_policy, tcp_port, run_id, process_id, "
     "master_replid, valkey_version",
     "What kind of server this is; always 1."},
    {"redis_slave_info", Type::kGauge, "master_host, master_port, read_only",
     "Whom a replica follows; always 1."},
    {"redis_start_time_seconds", Type::kGauge, "", "When the server started, Unix time."},
    {"redis_latest_fork_seconds", Type::kGauge, "", "How long the latest fork stopped the server."},
    {"redis_active_time_io_thread_seconds_total", Type::kCounter, "thread",
     "Time that an I/O thread worked."},
    {"redis_connected_slave_offset_bytes", Type::kGauge, "slave_ip, slave_port, slave_state",
     "Offset that a replica acknowledged."},
    {"redis_connected_slave_lag_seconds", Type::kGauge, "slave_ip, slave_port, slave_state",
     "Since a replica's last acknowledgement."},
    {"redis_master_link_up", Type::kGauge, "master_host, master_port",
     "1 while a replica's link to its primary is up."},
    {"redis_master_last_io_seconds_ago", Type::kGauge, "master_host, master_port",
     "Since a replica last heard of its primary; -1: no link."},
    {"redis_master_sync_in_progress", Type::kGauge, "master_host, master_port", "1 during a full resync."},
    {"redis_slave_repl_offset", Type::kGauge, "master_host, master_port",
     "How much of its primary's stream a replica executed."},
    {"redis_db_keys", Type::kGauge, "db", "Keys of a database."},
    {"redis_db_keys_expiring", Type::kGauge, "db", "Keys of a database that expire."},
    {"redis_db_avg_ttl_seconds", Type::kGauge, "db", "Average time to live of a database's keys."},
    {"redis_commands_total", Type::kCounter, "cmd", "Calls of a command."},
    {"redis_commands_duration_seconds_total", Type::kCounter, "cmd", "Time that a command took in all."},
    {"redis_commands_rejected_calls_total", Type::kCounter, "cmd", "Calls that failed before they ran."},
    {"redis_commands_failed_calls_total", Type::kCounter, "cmd", "Calls that failed while they ran."},
    {"redis_latency_percentiles_usec", Type::kSummary, "cmd, quantile",
     "How long a command takes, as a summary."},
    {"redis_commands_latencies_usec", Type::kHistogram, "cmd", "How long a command takes, in buckets."},
    {"redis_errors_total", Type::kCounter, "err", "Errors that were answered, by their first word."},
    {"redis_latency_spike_last", Type::kGauge, "event_name", "When an event last took long, Unix time."},
    {"redis_latency_spike_duration_seconds", Type::kGauge, "event_name", "How long it took then."},
    {"redis_slowlog_length", Type::kGauge, "", "Entries of the slow log."},
    {"redis_slowlog_last_id", Type::kGauge, "", "Number of the slow log's newest entry."},
    {"redis_last_slow_execution_duration_seconds", Type::kGauge, "",
     "How long the command of the slow log's newest entry took."},
    {"redis_config_io_threads", Type::kGauge, "", "Parameter io-threads."},
    {"redis_config_maxclients", Type::kGauge, "", "Parameter maxclients."},
    {"redis_config_maxmemory", Type::kGauge, "", "Parameter maxmemory; 0: no limit."},
    {"redis_config_repl_backlog_size", Type::kGauge, "", "Parameter repl-backlog-size."},
    {"redis_config_client_output_buffer_limit_bytes", Type::kGauge, "class, limit",
     "Parameter client-output-buffer-limit."},
    {"redis_config_client_output_buffer_limit_overcome_seconds", Type::kGauge, "class, limit",
     "How long the soft limit may be passed."},
    {"redis_exporter_scrapes_total", Type::kCounter, "", "Collections of the server's metrics."},
    {"redis_exporter_last_scrape_duration_seconds", Type::kGauge, "", "How long the last collection took."},
    {"redis_exporter_last_scrape_connect_time_seconds", Type::kGauge, "",
     "How long the session of the metrics took to begin; it is kept."},
    {"redis_exporter_last_scrape_error", Type::kGauge, "err", "1 with the reason when the last one failed."},
    {"redis_slave_read_repl_offset", Type::kGauge, "master_host, master_port",
     "How much of its primary's stream a replica received.", true},
    {"redis_master_link_down_since_seconds", Type::kGauge, "master_host, master_port",
     "Since a replica's link to its primary is down.", true},
    {"redis_master_sync_total_bytes", Type::kGauge, "master_host, master_port",
     "Size of a full resync under way; -1: not known.", true},
    {"redis_master_sync_read_bytes", Type::kGauge, "master_host, master_port",
     "What a full resync under way has received.", true},
    {"redis_master_sync_left_bytes", Type::kGauge, "master_host, master_port",
     "What a full resync under way waits for; -1: not known.", true},
    {"redis_master_failover_state", Type::kGauge, "state", "State of the FAILOVER command; always 1.", true},
    {"redis_second_replication_info", Type::kGauge, "master_replid2",
     "The history that this server's own continues; always 1.", true},
    {"redis_rdb_last_save_age_seconds", Type::kGauge, "", "Since the last snapshot that succeeded.", true},
    {"mainstay_redis_answer", Type::kGauge, "state",
     "How the server answered this collection: ok, loading, busy (a script), refused (the login or a right), "
     "silent (no answer in time), unreachable; always 1.",
     true},
    {"mainstay_redis_dropped_series_total", Type::kCounter, "family",
     "Series of commands, errors and replicas that were left out because there were too many.", true},
};
static_assert(std::size(kFamilies) == static_cast<size_t>(FamilyId::kCount));

}  // namespace

const InfoMetric* FindInfoMetric(absl::string_view key) {
  const auto* const at = std::lower_bound(std::begin(kInfo), std::end(kInfo), key,
                                          [](const InfoMetric& m, absl::string_view k) { return m.key < k; });
  return at != std::end(kInfo) && at->key == key ? at : nullptr;
}

absl::Span<const InfoMetric> InfoMetrics() { return kInfo; }

static_assert(std::size(kInfo) <= kMaxInfoMetrics);
size_t IndexOf(const InfoMetric& metric) { return static_cast<size_t>(&metric - kInfo); }

const FamilyText& TextOf(FamilyId id) { return kFamilies[static_cast<size_t>(id)]; }

const std::vector<Deviation>& RedisDeviations() {
  static const std::vector<Deviation>* const kAll = new std::vector<Deviation>{
      {"go_*", "absent", "the agent is no Go program"},
      {"process_*", "absent", "the agent shows its own, and fewer of them"},
      {"redis_exporter_build_info", "absent", "mainstay_build_info"},
      {"redis_exporter_scrape_duration_seconds", "absent", "redis_exporter_last_scrape_duration_seconds"},
      {"redis_exporter_*", "value", "of the collection itself"},
      {"redis_target_scrape_request_errors_total", "absent", "there is no /scrape?target="},
      {"redis_last_key_groups_scrape_duration_milliseconds", "absent",
       "keys are not read: the agent's user has no right to any"},
      {"redis_expired_time_cap_reached_total", "type", "a counter, as in later versions"},
      {"redis_instance_info", "labels", "master_replid besides, as in later versions"},
      {"redis_start_time_seconds", "value", "by the server's clock, to the microsecond"},
  };
  return *kAll;
}

std::string RedisMetricsPage() {
  const auto mark = [](bool added) { return added ? " (added)" : ""; };
  std::string out = "With their labels:\n\n";
  for (const Type type : {Type::kGauge, Type::kCounter, Type::kSummary, Type::kHistogram}) {
    std::vector<std::string> names;
    for (const FamilyText& f : kFamilies) {
      if (f.type != type) continue;
      names.push_back(absl::StrCat(
          "`", f.name, "`", *f.labels == '\0' ? "" : absl::StrCat(" {", f.labels, "}"), mark(f.added)));
    }
    absl::StrAppend(&out, "- ", metrics::ToString(type), ": ", absl::StrJoin(names, ", "), "\n");
  }
  absl::StrAppend(&out, "\nFields of INFO, named in HELP:\n\n");
  for (const Type type : {Type::kGauge, Type::kCounter}) {
    std::vector<std::string> names;
    if (type == Type::kGauge) names.emplace_back("`redis_cluster_*`");
    for (const InfoMetric& m : kInfo) {
      if (m.type != type) continue;
      names.push_back(absl::StrCat("`", m.name, "`", mark(m.added)));
    }
    absl::StrAppend(&out, "- ", metrics::ToString(type), ": ", absl::StrJoin(names, ", "), "\n");
  }
  absl::StrAppend(&out, "\n| family | differs | why |\n|---|---|---|\n");
  for (const Deviation& d : RedisDeviations()) {
    absl::StrAppend(&out, "| `", d.family, "` | ", d.what, " | ", d.why, " |\n");
  }
  return out;
}

}  // namespace mainstay::engine::redis

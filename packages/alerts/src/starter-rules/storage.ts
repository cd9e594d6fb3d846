import { unlessImpaired } from "./cluster.ts";
import type { StarterRule } from "./rule.ts";
import { counted, duration, percentage } from "./value-text.ts";

/** Rules about a broker's store and its backups. */
export const storageRules: readonly StarterRule[] = [
  {
    alert: "MonStoreUnavailable",
    expr: `mon_store_available == 0 ${unlessImpaired('{cause="disk_hung"}')}`,
    for: "30s",
    severity: "critical",
    summary: "the store of broker {{ $labels.instance }} accepts no writes",
  },
  {
    alert: "MonStoreDamaged",
    expr: "mon_store_damages > 0",
    severity: "warning",
    summary: `the store of broker {{ $labels.instance }} is damaged in ${counted("place", "places")}`,
  },
  {
    alert: "MonDiskFull",
    expr: "mon_disk_free_bytes / (mon_disk_free_bytes + mon_disk_used_bytes) < 0.1",
    for: "5m",
    severity: "critical",
    summary: `the disk of broker {{ $labels.instance }} has ${percentage} of its space left`,
  },
  {
    alert: "MonRedisFull",
    expr: "mon_redis_memory_bytes / (mon_redis_memory_bytes_max > 0) > 0.9",
    for: "5m",
    severity: "critical",
    summary: `Redis at {{ $labels.server }} uses ${percentage} of its maxmemory`,
  },
  {
    // If all shards are down, `MonStoreUnavailable` fires instead.
    alert: "MonRedisShardDown",
    expr: "mon_redis_up == 0 and on (instance) mon_store_available == 1",
    for: "30s",
    severity: "critical",
    summary: "the Redis shard at {{ $labels.server }} accepts no writes from broker {{ $labels.instance }}",
  },
  {
    alert: "MonRedisOnlyCopy",
    expr: "mon_redis_only_copy == 1",
    for: "5m",
    severity: "critical",
    summary: "Redis at {{ $labels.server }} has the only copy of new samples, in memory",
  },
  {
    alert: "MonBackupLate",
    expr: "mon_backup_age_seconds > 2 * mon_backup_interval_seconds",
    severity: "warning",
    summary: `the last backup of broker {{ $labels.instance }} is ${duration} old`,
  },
  {
    alert: "MonBackupFailed",
    // Without any complete backup, MonBackupMissing fires instead.
    expr: "mon_backup_failed == 1 and mon_backup_age_seconds",
    severity: "warning",
    summary: "the last backup of broker {{ $labels.instance }} failed or is incomplete",
  },
  {
    alert: "MonBackupMissing",
    expr: "mon_backup_failures_total > 0 and mon_backup_interval_seconds unless mon_backup_age_seconds",
    severity: "warning",
    summary: `broker {{ $labels.instance }} has no backup: ${counted("attempt has", "attempts have")} failed`,
  },
];

import { minute, type Scenario, steady } from "./scenario.ts";

export const storageScenarios: readonly Scenario[] = [
  {
    alert: "MonStoreUnavailable",
    series: { mon_store_available: steady(1, 0) },
    firesMs: 30_000,
    summaries: [[0, "the store of broker b1 accepts no writes"]],
  },
  {
    alert: "MonStoreDamaged",
    series: { mon_store_damages: steady(0, 1) },
    firesMs: 0,
    summaries: [
      [1, "the store of broker b1 is damaged in 1 place"],
      [40, "the store of broker b1 is damaged in 40 places"],
    ],
  },
  {
    alert: "MonDiskFull",
    series: {
      mon_disk_free_bytes: steady(10, 9),
      mon_disk_used_bytes: steady(90, 91),
      mon_disk_size_bytes: steady(105, 105),
    },
    firesMs: 5 * minute,
    summaries: [
      [1e-7, "the disk of broker b1 has less than 0.1% of its space left"],
      [0.09, "the disk of broker b1 has 9% of its space left"],
    ],
  },
  {
    alert: "MonRedisFull",
    series: {
      'mon_redis_memory_bytes{server="r1:6379"}': steady(80, 91),
      'mon_redis_memory_bytes_max{server="r1:6379"}': steady(100, 100),
    },
    firesMs: 5 * minute,
    summaries: [
      [0.91, "Redis at r1:6379 uses 91% of its maxmemory"],
      [1.5, "Redis at r1:6379 uses 150% of its maxmemory"],
    ],
  },
  {
    alert: "MonRedisShardDown",
    series: { 'mon_redis_up{server="r1:6379"}': steady(1, 0), mon_store_available: steady(1, 1) },
    firesMs: 30_000,
    summaries: [[0, "the Redis shard at r1:6379 accepts no writes from broker b1"]],
  },
  {
    alert: "MonRedisOnlyCopy",
    series: { 'mon_redis_only_copy{server="r1:6379"}': steady(0, 1) },
    firesMs: 5 * minute,
    summaries: [[1, "Redis at r1:6379 has the only copy of new samples, in memory"]],
  },
  {
    alert: "MonBackupLate",
    series: {
      mon_backup_age_seconds: steady(3_600, 7_201),
      mon_backup_interval_seconds: steady(3_600, 3_600),
    },
    firesMs: 0,
    summaries: [
      [7201, "the last backup of broker b1 is 2h 0m 1s old"],
      [3456000, "the last backup of broker b1 is 40d 0h 0m 0s old"],
    ],
  },
  {
    alert: "MonBackupFailed",
    series: { mon_backup_failed: steady(0, 1), mon_backup_age_seconds: steady(60, 60) },
    firesMs: 0,
    summaries: [[1, "the last backup of broker b1 failed or is incomplete"]],
  },
  {
    alert: "MonBackupMissing",
    series: { mon_backup_failures_total: steady(0, 1), mon_backup_interval_seconds: steady(3_600, 3_600) },
    firesMs: 0,
    summaries: [
      [1, "broker b1 has no backup: 1 attempt has failed"],
      [900, "broker b1 has no backup: 900 attempts have failed"],
    ],
  },
];

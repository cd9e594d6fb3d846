import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, GiB, MiB, minute, second } from "../../units.ts";
import { boolean, bytes, duration, integer, list, oneOf } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { path, retention, retentionRule } from "../values.ts";
import { redisKeys } from "./redis.ts";

/** The store on disk. */
const levelKeys: Keys<BrokerConfig["store"]["level"]> = {
  generationBytes: key(bytes({ min: MiB, max: 256 * MiB }), {
    default: 32 * MiB,
    restart: true,
    description:
      "Reports in the journal and in memory before they are flushed to segments, up to twice as many. A start reads them again.",
  }),
  generationAgeMs: key(duration({ min: second, max: day }), {
    default: 30 * minute,
    restart: true,
    description: "Reports are flushed at this age even if they are few.",
  }),
  writeBufferBytes: key(bytes({ min: MiB, max: 32 * MiB }), {
    default: 16 * MiB,
    restart: true,
    description: "Bytes written before LevelDB makes a table file. More writes faster and starts slower.",
  }),
  cacheBytes: key(bytes({ min: MiB, max: GiB }), {
    default: 64 * MiB,
    restart: true,
    description: "Cache for reads, outside the JavaScript heap.",
  }),
  openCheckBytes: key(bytes({ min: 0, max: 1_024 * GiB }), {
    default: 64 * MiB,
    restart: true,
    description:
      "Chunks, not yet converted to segments, that a start verifies. The rest is verified a minute later in the background.",
  }),
  compression: key(boolean(), {
    default: false,
    restart: true,
    description:
      "Compresses LevelDB's tables, which have series, last values and metadata. Segments are always compressed.",
  }),
};

/** Which store is used, how long it keeps data, and its backups. */
export const storeKeys: Keys<BrokerConfig["store"]> = {
  kind: key(oneOf("level", "memory", "redis"), {
    default: "level",
    restart: true,
    description:
      "Where samples are stored: on disk in `dataDir`, in memory until the broker stops, or in a Redis that brokers share.",
  }),
  retentionMs: key(retention, {
    default: 7 * day,
    restart: false,
    description:
      "Samples are deleted at this age, and older reports are refused. A shorter value deletes data after `store.retentionGraceMs`.",
  }),
  retentionRules: key(list(retentionRule, { of: "retention rules", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Other ages for some hosts: `{ hosts, retentionMs, hostRetentionMs }`, where `hosts` takes `*` and `?`. The first rule that matches counts. Only with Redis.",
  }),
  retentionGraceMs: key(duration({ min: 0, max: 365 * day }), {
    default: day,
    restart: false,
    description:
      "How long the previous retention stays in force after it was shortened; 0: no grace period. `monctl store apply-retention` ends it early.",
  }),
  backup: {
    everyMs: key(duration({ min: 0, max: 365 * day }), {
      default: 0,
      restart: false,
      description:
        "How often the broker backs up its store, at least a minute; 0: never. Where brokers share a store, set it on one of them.",
    }),
    keep: key(integer({ min: 1, max: 10_000 }), {
      default: 7,
      restart: false,
      description: "Backups that are kept; the oldest is deleted when a new one is complete.",
    }),
    directory: key(path, {
      optional: "`backups` in `dataDir`",
      restart: true,
      description: "Where backups go, best on another disk.",
    }),
  },
  level: levelKeys,
  redis: redisKeys,
};

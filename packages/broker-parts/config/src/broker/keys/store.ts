import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, GiB, MiB, minute, second } from "../../units.ts";
import { boolean, bytes, duration, integer, list, oneOf, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { httpUrl, isPlainUrl, path, retention, retentionRule, withoutPassword } from "../values.ts";
import { redisKeys } from "./redis.ts";

/** The store on disk. */
const levelKeys: Keys<BrokerConfig["store"]["level"]> = {
  generationBytes: key(bytes({ min: MiB, max: 256 * MiB }), {
    default: 32 * MiB,
    restart: true,
    description:
      "Amount of reports that triggers a flush of the journal to segments. Up to twice as much is held in the journal and in memory, and is replayed at startup. This key and the next also apply to the packed Redis layout.",
  }),
  generationAgeMs: key(duration({ min: second, max: day }), {
    default: 30 * minute,
    restart: true,
    description: "Age at which reports are flushed to segments, however few they are.",
  }),
  writeBufferBytes: key(bytes({ min: MiB, max: 32 * MiB }), {
    default: 16 * MiB,
    restart: true,
    description: "Size of LevelDB's write buffer. A larger one makes writes faster and startup slower.",
  }),
  cacheBytes: key(bytes({ min: MiB, max: GiB }), {
    default: 128 * MiB,
    restart: true,
    description:
      "Size of the cache for indexes of segments, also with the packed Redis layout, and of LevelDB's cache. Blocks of samples get half as much in addition.",
  }),
  openCheckBytes: key(bytes({ min: 0, max: 1_024 * GiB }), {
    default: 64 * MiB,
    restart: true,
    description:
      "Amount of chunks not yet converted to segments that is verified at startup. The rest is verified in the background a minute later.",
  }),
  compression: key(boolean(), {
    default: false,
    restart: true,
    description:
      "Compresses LevelDB's tables, which hold series names, last values and metadata. Segments are always compressed.",
  }),
};

/** The S3-compatible storage of scheduled backups. */
const s3Keys: Keys<NonNullable<BrokerConfig["store"]["backup"]["s3"]>> = {
  endpoint: key(
    text({
      what: httpUrl,
      lengthMax: 1_024,
      accepts: (url) => isPlainUrl(url, /^https?:$/) && /^\w+:\/\/[^@?#]+$/.test(url),
      shown: withoutPassword,
    }),
    {
      optional: "none",
      restart: true,
      description:
        "URL of the S3 server. The bucket's name replaces `{bucket}` in it, or else is appended as a path.",
    },
  ),
  region: key(text({ what: "a region", lengthMax: 64 }), {
    default: "us-east-1",
    restart: true,
    description: "Region of the bucket.",
  }),
  accessKeyId: key(text({ what: "an access key id", lengthMax: 256 }), {
    optional: "none",
    restart: true,
    description: "Id of the access key for the bucket.",
  }),
  secretAccessKey: key(text({ what: "a secret access key", lengthMax: 1_024 }), {
    optional: "none",
    restart: true,
    secret: true,
    description: "Secret of the access key for the bucket.",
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
    optional: "the retention so far, or 7d for a new store",
    restart: false,
    description:
      "Samples are deleted at this age, and older reports are rejected. A shorter value deletes data after `store.retentionGraceMs`.",
  }),
  retentionRules: key(list(retentionRule, { of: "retention rules", itemsMax: 1_000 }), {
    optional: "the rules so far",
    restart: false,
    description:
      "Retention for particular series or hosts: `{ match, hosts, retentionMs, hostRetentionMs }`, where `match` is a PromQL selector and `hosts` may contain `*` and `?`. The first matching rule applies, and `[]` removes all rules.",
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
      description: "Interval of scheduled backups, at least a minute. 0 turns them off.",
    }),
    keep: key(integer({ min: 1, max: 10_000 }), {
      default: 7,
      restart: false,
      description:
        "Number of complete scheduled backups to keep. At most as many incomplete ones are kept in addition.",
    }),
    incremental: key(boolean(), {
      default: false,
      restart: false,
      description:
        "A scheduled backup writes only what has changed, and shares its other parts with earlier backups in the directory.",
    }),
    directory: key(path, {
      optional: "`backups` in `dataDir`",
      restart: true,
      description:
        "Directory for scheduled backups, preferably on another disk, or `s3://<bucket>/<prefix>`.",
    }),
    s3: s3Keys,
  },
  level: levelKeys,
  redis: redisKeys,
};

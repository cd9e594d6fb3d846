import { key } from "../../key.ts";
import type { Keys } from "../../schema.ts";
import { day, hour, minute } from "../../units.ts";
import { duration, integer, list, text } from "../../value-type.ts";
import type { BrokerConfig } from "../config.ts";
import { hostCheckRule } from "../host-check.ts";
import { folder, isGroup, isSecret, ownAddress, path, range } from "../values.ts";

/** Which hosts are checked, and how they are discovered. */
export const hostsKeys: Keys<BrokerConfig["hosts"]> = {
  file: key(path, {
    optional: "none",
    restart: true,
    description: "YAML or JSON file that lists hosts to watch. It is reloaded when it changes.",
  }),
  ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
    default: [],
    restart: false,
    description:
      "The only address ranges that checks and scans may connect to. By default all addresses except loopback are allowed. Link-local addresses never are.",
  }),
  checks: key(list(hostCheckRule, { of: "host checks", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Health checks in addition to heartbeats: `{ hosts, checkId, kind }` and the fields of that kind, where `hosts` may contain `*` and `?`. Use the same value on all brokers.",
  }),
  scriptFolders: key(list(folder, { of: "folders", itemsMax: 16 }), {
    default: [],
    restart: true,
    description:
      "Folders with the programs that `script` checks may run, as the broker's user. By default no script may run.",
  }),
  shortLivedMs: key(duration({ min: 0, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description:
      "A sender that has reported for this long counts as a machine, and is down when it stops. Pods and senders with a `service.instance.id` never do.",
  }),
  doubtTimeoutMs: key(duration({ min: 0, max: hour }), {
    default: 5 * minute,
    restart: false,
    description:
      "Longest time for which a failing host stays suspect instead of down, while the broker's own network or a stall may be the cause.",
  }),
  scan: {
    ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
      default: [],
      restart: false,
      description: "Address ranges that are regularly scanned for agents. Use the same value on all brokers.",
    }),
    excludes: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
      default: [],
      restart: false,
      description: "Addresses that no scan connects to.",
    }),
    port: key(integer({ min: 1, max: 65_535 }), {
      default: 7_410,
      restart: false,
      description: "Port that scans connect to, as set with `mon-agent --listen`.",
    }),
    intervalMs: key(duration({ min: minute, max: 30 * day }), {
      default: hour,
      restart: false,
      description: "Time from the start of one scan to the next.",
    }),
    probesPerSecond: key(integer({ min: 1, max: 100_000 }), {
      default: 500,
      restart: false,
      description:
        "Maximum number of connections that a scan opens per second, unless its request sets another rate.",
    }),
  },
  multicast: {
    secret: key(text({ what: "a secret of at least 16 characters,", lengthMax: 1_024, accepts: isSecret }), {
      optional: "no beacons",
      restart: true,
      secret: true,
      description:
        "Secret that beacons are signed with, shared by brokers (`cluster.join: multicast`) and agents (`mon-agent --beacon-secret-file`).",
    }),
    group: key(
      text({ what: "an address from 224.0.0.0 to 239.255.255.255", lengthMax: 15, accepts: isGroup }),
      {
        default: "239.255.77.79",
        restart: true,
        description: "Multicast group of the beacons.",
      },
    ),
    port: key(integer({ min: 1, max: 65_535 }), {
      default: 7_446,
      restart: true,
      description: "UDP port of the beacons.",
    }),
    interfaces: key(list(ownAddress, { of: "addresses", itemsMax: 64 }), {
      default: [],
      restart: true,
      description:
        "Local addresses on which beacons are sent and received. By default all except loopback are used.",
    }),
  },
};

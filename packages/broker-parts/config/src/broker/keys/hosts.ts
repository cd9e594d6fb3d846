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
    description: "YAML or JSON file with further hosts, read again when it changes.",
  }),
  ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
    default: [],
    restart: false,
    description:
      "Only these addresses are checked and scanned; by default all but loopback. Link-local addresses never are.",
  }),
  checks: key(list(hostCheckRule, { of: "host checks", itemsMax: 1_000 }), {
    default: [],
    restart: false,
    description:
      "Checks of hosts besides heartbeats: `{ hosts, checkId, kind }` with what the kind needs, where `hosts` takes `*` and `?`. Give all brokers the same.",
  }),
  scriptFolders: key(list(folder, { of: "folders", itemsMax: 16 }), {
    default: [],
    restart: true,
    description:
      "Folders with the programs that checks of the kind `script` may run, as the broker's user. By default none.",
  }),
  shortLivedMs: key(duration({ min: 0, max: 7 * day }), {
    default: 10 * minute,
    restart: false,
    description:
      "A sender that has reported for this long counts as a machine, and is down when it stops. Pods and senders with a `service.instance.id` never do.",
  }),
  scan: {
    ranges: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
      default: [],
      restart: false,
      description: "Ranges that are regularly scanned for agents. Give all brokers of a cluster the same.",
    }),
    excludes: key(list(range, { of: "ranges of addresses", itemsMax: 256 }), {
      default: [],
      restart: false,
      description: "Addresses that no scan connects to.",
    }),
    port: key(integer({ min: 1, max: 65_535 }), {
      default: 7_410,
      restart: false,
      description: "Port that scans look for, `mon-agent --listen`.",
    }),
    intervalMs: key(duration({ min: minute, max: 30 * day }), {
      default: hour,
      restart: false,
      description: "Time from the start of one scan to the next.",
    }),
    probesPerSecond: key(integer({ min: 1, max: 100_000 }), {
      default: 500,
      restart: false,
      description: "Most connections a second that a scan opens, unless its request names another number.",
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
      description: "This machine's addresses for beacons; by default all but loopback.",
    }),
  },
};

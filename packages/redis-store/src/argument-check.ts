import { type ServersOptions, serversDefaults } from "./options.ts";
import type { RedisStoreDeps } from "./packed/store-deps.ts";
import type { ReportQueueOptions } from "./queue/report-queue.ts";
import { storeDefaults } from "./store-options.ts";

/** The types of these records make the compiler notice a new option. */
const deps: Record<keyof RedisStoreDeps, 1> = {
  ...{
    servers: 1,
    options: 1,
    queue: 1,
    now: 1,
    logger: 1,
    cluster: 1,
    migrates: 1,
    engine: 1,
    expiry: 1,
  },
  ...{ onEmptied: 1, onDeleted: 1, lastStoreId: 1, lastWrites: 1, onLastWrites: 1 },
};
const servers: Record<Exclude<keyof ServersOptions, keyof typeof serversDefaults>, 1> = {
  ...{ url: 1, sentinels: 1, masterName: 1, cluster: 1, tls: 1 },
  ...{ username: 1, password: 1, sentinelUsername: 1, sentinelPassword: 1 },
};
const queue: Record<keyof ReportQueueOptions, 1> = {
  ...{
    partitionBytesMax: 1,
    ageMsMax: 1,
    ttlMs: 1,
    leaseMs: 1,
    postponeMs: 1,
    itemBytesMax: 1,
    takeBytesMax: 1,
    copies: 1,
  },
};
const onlyPlain = ["hashTags", "rememberedHosts"];

/**
 * Refuses the options of a store that would have no effect, which JavaScript does not check.
 *
 * @throws {TypeError} if an option is unknown or misplaced, there are no servers, or the packed store is given a client and no other way to its servers
 */
export function checkArguments(store: "RedisStore" | "PlainRedisStore", given: object): void {
  const isPlain = store === "PlainRedisStore";
  const known: Readonly<Record<string, readonly string[]>> = {
    "": Object.keys(deps),
    servers: [...Object.keys({ ...servers, ...serversDefaults }), ...(isPlain ? ["client"] : [])],
    options: [...Object.keys(storeDefaults), "hashTags"].filter(
      (name) => isPlain || !onlyPlain.includes(name),
    ),
    queue: Object.keys(queue),
  };
  const at = (place: string): Record<string, unknown> =>
    Object(place === "" ? given : Reflect.get(given, place));
  const { client = at("").client, url, sentinels, cluster } = at("servers");
  if (!isPlain && client !== undefined && (url ?? sentinels ?? cluster) === undefined)
    throw new TypeError(
      "RedisStore opens its own connections, and takes no client: set servers.url, sentinels or cluster, or pass the client to PlainRedisStore",
    );
  if (Reflect.get(given, "servers") === undefined)
    throw new TypeError(
      `${store} needs servers: pass { servers: { url } }${isPlain ? ", or { servers: { client } }" : ""}`,
    );
  for (const [place, names] of Object.entries(known)) {
    for (const [name, value] of Object.entries(at(place))) {
      if (value === undefined || names.includes(name)) continue;
      const home = Object.keys(known).find((other) => known[other]!.includes(name));
      const remedy =
        home === undefined
          ? "see the README for the names"
          : `pass it as { ${home === "" ? name : `${home}: { ${name} }`} }`;
      throw new TypeError(`${store} has no option ${place && `${place}.`}${name}: ${remedy}`);
    }
  }
}

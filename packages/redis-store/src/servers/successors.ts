import type { Redis } from "ioredis";
import { isCertificateError } from "../wire/certificate-error.ts";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection } from "./administration.ts";
import type { Successor } from "./facts.ts";
import { infoFrom, settingOf } from "./inspection.ts";
import { permissionCheck } from "./permission-check.ts";
import { isBlockedReply } from "./required-commands.ts";
import type { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import type { RedisLayout } from "./store-marks.ts";

/** The store whose permissions are checked. */
export interface ProbedKeys {
  readonly layout: RedisLayout;
  /** A key of the store; without it, the user's permissions are not checked. */
  readonly probeKey: string | undefined;
}

/** Logs in to a replica, and finds out whether it can be promoted, and would then accept the store's writes. Never rejects. */
export function inspectSuccessor(
  address: ServerAddress,
  connection: Connection,
  keys: ProbedKeys,
): Promise<Successor> {
  const name = nameOf(address);
  return ask(address, "server", connection, (redis) => inspect(redis, name, keys)).catch(
    (error: ServerError) => ({
      name,
      refusal: error.message.replace(`redis at ${name}: `, ""),
      ...(isCertificateError(error) ? { hasBadCertificate: true } : { isUnreachable: error.isRetryable }),
    }),
  );
}

async function inspect(redis: Redis, name: string, { layout, probeKey }: ProbedKeys): Promise<Successor> {
  const info = infoFrom(await redis.info());
  const isInCluster = info.get("cluster_enabled") === "1";
  const neverPromotedBy = isInCluster
    ? (await settingOf(redis, "cluster-replica-no-failover")) === "yes" && "cluster-replica-no-failover yes"
    : (info.get("slave_priority") ?? info.get("replica_priority")) === "0" && "replica-priority 0";
  if (neverPromotedBy !== false) return { name, neverPromotedBy };
  // The key is an argument, because a replica of a cluster would redirect a declared one.
  const script = probeKey === undefined ? "return" : permissionCheck(layout, "ARGV[1]");
  // Other errors, such as that of a replica that is loading its data, end by themselves.
  const refusal = await redis.eval(script, 0, probeKey ?? "").then(
    () => undefined,
    ({ message }: Error) => (/^NOPERM/.test(message) || isBlockedReply(message) ? message : undefined),
  );
  const policy = info.get("maxmemory_policy") ?? "noeviction";
  const evictsBy = policy !== "noeviction" && Number(info.get("maxmemory")) > 0 ? policy : undefined;
  return { name, refusal, evictsBy };
}

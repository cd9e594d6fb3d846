import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { BrokerConfig } from "@mon/config";
import type { ServersOptions } from "@mon/redis-store";
import type { TlsOptions, WritePolicy } from "@mon/redis-store/internal";
import { assertUsable, readPem } from "@mon/runtime";

type RedisConfig = BrokerConfig["store"]["redis"];

/** Returns the connection options for the Redis servers. @throws {ConfigError} naming the key whose file cannot be used */
export function redisServersOptions(redis: RedisConfig): ServersOptions {
  const { url, sentinels, masterName, nodes, connectionsPerNode, commandTimeoutMs } = redis;
  const { username, password, sentinelUsername, sentinelPassword } = redis;
  const tls = readTls(redis);
  return {
    ...(url !== undefined && { url }),
    ...(sentinels !== undefined && { sentinels: addresses(sentinels) }),
    ...(masterName !== undefined && { masterName }),
    ...(nodes !== undefined && { cluster: addresses(nodes) }),
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    ...(sentinelUsername !== undefined && { sentinelUsername }),
    ...(sentinelPassword !== undefined && { sentinelPassword }),
    ...(tls !== undefined && { tls }),
    connectionsPerNode,
    commandTimeoutMs,
  };
}

/** Returns what a broker demands of the servers before it acknowledges a write. */
export function redisWritePolicy({ copies, acceptsLoss }: RedisConfig): Required<WritePolicy> {
  return { copies, acceptsLoss, requiresPersistence: true };
}

/** Returns a human-readable location. It is the same whether a URL ends in `/0`, `/` or neither. */
export function redisLocation(redis: RedisConfig): string {
  const { url, sentinels, masterName, nodes, prefix, layout, hashTags = true } = redis;
  const where =
    url?.replace(/\/0?$/, "") ??
    (nodes === undefined ? `sentinels ${sentinels}, ${masterName}` : `cluster ${nodes}`);
  const place = prefix === "monitor" ? where : `${where}, keys ${prefix}:`;
  return layout === "plain" ? `${place}, plain layout${hashTags ? "" : " without hash tags"}` : place;
}

function addresses(text: string): string[] {
  return text.split(",").map((address) => address.trim());
}

function readTls({ tls }: RedisConfig): TlsOptions | undefined {
  const { enabled, caFile, certFile, keyFile, servername } = tls;
  if (!enabled && caFile === undefined && certFile === undefined && servername === undefined)
    return undefined;
  const files = (name: "caFile" | "certFile" | "keyFile", file: string | undefined): Buffer | undefined =>
    file === undefined ? undefined : readPem(`store.redis.tls.${name}`, file);
  const ca = files("caFile", caFile);
  const cert = files("certFile", certFile);
  const key = files("keyFile", keyFile);
  if (ca !== undefined)
    assertUsable(
      "store.redis.tls.caFile",
      caFile!,
      "a file of certificates in PEM",
      () => new X509Certificate(ca),
    );
  if (cert !== undefined && key !== undefined)
    assertUsable("store.redis.tls.certFile", certFile!, "a certificate in PEM, and its key", () =>
      createSecureContext({ cert, key }),
    );
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert }),
    ...(key !== undefined && { key }),
    ...(servername !== undefined && { servername }),
  };
}

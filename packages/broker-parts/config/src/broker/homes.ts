/** Where the value of a key is kept. */
export type KeyHome =
  /** In each broker's flags, variables and file. */
  | "node"
  /** In each broker's own sources until it is set for the cluster, and then in the cluster's configuration versions. */
  | "cluster"
  /** In the ring. Flags, variables and files apply only when a broker forms or joins a cluster. */
  | "ring";

/** The homes of keys and groups. The longest match wins. Unlisted keys, such as addresses, paths and secrets, belong to the node. */
const homes: ReadonlyMap<string, KeyHome> = new Map(
  Object.entries({
    "access.tokenLifetimeMs": "cluster",
    "access.joinTokenLifetimeMs": "cluster",
    "cluster.copies": "ring",
    "cluster.weightPercent": "ring",
    "cluster.zone": "ring",
    "cluster.replaceAfterMs": "cluster",
    "cluster.votersMax": "cluster",
    "cluster.copyBytesPerSecondMax": "cluster",
    "store.retentionMs": "cluster",
    "store.retentionRules": "cluster",
    "store.retentionGraceMs": "cluster",
    "store.backup.everyMs": "cluster",
    "store.backup.incremental": "cluster",
    "store.backup.keep": "cluster",
    "store.level": "cluster",
    "store.redis.connectionsPerNode": "cluster",
    "store.redis.commandTimeoutMs": "cluster",
    "store.redis.copies": "cluster",
    "store.redis.hostRetentionMs": "cluster",
    "store.redis.queueRetentionMs": "cluster",
    "store.redis.cleanIntervalMs": "cluster",
    intake: "cluster",
    otlp: "cluster",
    ha: "cluster",
    limits: "cluster",
    query: "cluster",
    log: "cluster",
    shutdown: "cluster",
    agents: "cluster",
    "hosts.checks": "cluster",
    "hosts.shortLivedMs": "cluster",
    "hosts.doubtTimeoutMs": "cluster",
    "hosts.scan": "cluster",
    scaling: "cluster",
    "scaling.provider": "node",
    "scaling.process": "node",
    "scaling.webhook": "node",
    "scaling.kubernetes": "node",
    alerts: "cluster",
    "alerts.ruleFiles": "node",
    "alerts.prometheusConfig": "node",
    "alerts.alertmanagerConfig": "node",
    // This includes the servers that get the credentials, so that a change of `alerts.alertmanagers` cannot send them elsewhere.
    "alerts.alertmanagerAuth": "node",
    "alerts.webhook": "node",
    "alerts.dingtalk": "node",
    "alerts.wecom": "node",
    "alerts.feishu": "node",
    "alerts.slack": "node",
    // A broker sends its password to this server, so both stay on its machine, and so do the keys that protect the password.
    "alerts.email.tls": "node",
    "alerts.email.allowCleartextPassword": "node",
    "alerts.email.server": "node",
    "alerts.email.username": "node",
    "alerts.email.password": "node",
    "alerts.email.passwordFile": "node",
  } as const),
);

/** Returns where a key is kept. A key may end with a broker's id, as in `cluster.zone@mon-1`. */
export function homeOf(key: string): KeyHome {
  const names = key.replace(/@.*/s, "").split(".");
  for (; names.length > 0; names.pop()) {
    const home = homes.get(names.join("."));
    if (home !== undefined) return home;
  }
  return "node";
}

import { setTimeout as delay } from "node:timers/promises";
import type { Endpoint, ResolvedServersOptions } from "../options.ts";
import { isCertificateError } from "../wire/certificate-error.ts";
import type { ServerAddress } from "../wire/link.ts";
import { ask, type Connection, SentinelWatch } from "./administration.ts";
import {
  assertMode,
  assertPrimary,
  infoFrom,
  isPrimary as isPrimaryRole,
  isReplica,
  replicaAddresses,
} from "./inspection.ts";
import { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import { hostsFromSlots, shardsFromNodes, singleShard, type Topology } from "./topology.ts";
import { UnusablePrimary } from "./unusable-primary.ts";

type Options = ResolvedServersOptions & Pick<Connection, "signal">;

/** Finds out which server has which slots. */
export interface TopologySource {
  /**
   * Queries several servers concurrently, and returns the newest view.
   *
   * @throws {ServerError} STORE_UNUSABLE if the deployment is of another kind; STORE_UNAVAILABLE if no server responds
   */
  discover(): Promise<Topology>;
  /** Asks a server directly whether it is a primary. Returns false if it does not respond. Never rejects. */
  isPrimary(address: ServerAddress): Promise<boolean>;
  close(): void;
}

/** @param onHint - called when the topology may have changed */
export function createTopologySource(options: Options, onHint: () => void): TopologySource {
  return { ...finderOf(options, onHint), isPrimary: (address) => isPrimaryAt(address, options) };
}

/** Reads the topology once. @throws {ServerError} as {@link TopologySource.discover} does */
export function discoverTopology(options: Options): Promise<Topology> {
  const { endpoint } = options;
  if (endpoint.deployment !== "sentinel") return finderOf(options, () => {}).discover();
  return newestOf(endpoint.sentinels, (address) => sentinelTopology(address, endpoint.masterName, options));
}

/** Asks a server directly whether it is a primary. Returns false if it does not respond. */
export function isPrimaryAt(address: ServerAddress, connection: Connection): Promise<boolean> {
  return ask(address, "server", connection, (redis) => redis.info("replication")).then(
    (info) => isPrimaryRole(infoFrom(info)),
    () => false,
  );
}

type Finder = Pick<TopologySource, "discover" | "close">;

function finderOf(options: Options, onHint: () => void): Finder {
  const { endpoint } = options;
  switch (endpoint.deployment) {
    case "standalone":
      return { discover: () => standaloneTopology(endpoint.address, options), close: () => {} };
    case "sentinel":
      return sentinelFinder(endpoint, options, onHint);
    case "cluster":
      return clusterFinder(endpoint.nodes, options);
  }
}

async function standaloneTopology(address: ServerAddress, options: Options): Promise<Topology> {
  const info = await ask(address, "server", options, async (redis) => infoFrom(await redis.info()));
  assertMode(address, info, "standalone");
  assertPrimary(address, info);
  return singleShard(address, replicaAddresses(info, address), { epoch: 0, isAgreed: true });
}

function sentinelFinder(
  { sentinels, masterName }: Endpoint & { deployment: "sentinel" },
  options: Options,
  onHint: () => void,
): Finder {
  const watch = new SentinelWatch(sentinels, masterName, options, onHint);
  return {
    discover: () => discoverTopology(options),
    close: () => watch.close(),
  };
}

async function sentinelTopology(
  sentinel: ServerAddress,
  masterName: string,
  options: Options,
): Promise<Topology> {
  const [primary, master, replicas, isAgreed] = await ask(sentinel, "sentinel", options, async (redis) => {
    assertMode(sentinel, infoFrom(await redis.info()), "sentinel");
    // The reply alternates names and values. ioredis types it as unknown.
    const state = (await redis.call("SENTINEL", "MASTER", masterName)) as string[];
    // During a failover, the leading sentinel reports the new primary here seconds before it does in SENTINEL MASTER.
    const [host = "", port] = (await redis.call(
      "SENTINEL",
      "GET-MASTER-ADDR-BY-NAME",
      masterName,
    )) as string[];
    const others = (await redis.call("SENTINEL", "REPLICAS", masterName)) as string[][];
    const hasQuorum = await redis.call("SENTINEL", "CKQUORUM", masterName).then(
      () => true,
      () => false,
    );
    return [{ host, port: Number(port) }, recordFrom(state), others.map(recordFrom), hasQuorum] as const;
  });
  const epoch = Number(master["config-epoch"] ?? 0);
  const runId = await verifyPrimary(primary, sentinel, options).catch((error: ServerError) => {
    throw new UnusablePrimary(nameOf(primary), epoch, error);
  });
  const others = replicas.filter(
    (one) => nameOf(addressFrom(one)) !== nameOf(primary) && !(runId && one.runid === runId),
  );
  const { online, ...rest } = distinctReplicas(others);
  return singleShard(primary, online, { epoch, isAgreed }, rest);
}

/** Asks the server itself for its role, because the sentinels' view may lag behind it. Returns its run id. */
async function verifyPrimary(
  primary: ServerAddress,
  sentinel: ServerAddress,
  options: Options,
): Promise<string | undefined> {
  const info = await ask(primary, "server", options, async (redis) => infoFrom(await redis.info()));
  assertMode(primary, info, "standalone");
  if (!isReplica(info)) return info.get("run_id");
  const facts = { fault: "unserved", isRetryable: true, isInDoubt: false, retryDelayMs: 500 } as const;
  throw new ServerError(
    "STORE_UNAVAILABLE",
    `redis at ${nameOf(primary)}: it is a replica, and sentinel ${nameOf(sentinel)} names it as the primary`,
    facts,
  );
}

/**
 * Sorts the entries of SENTINEL REPLICAS. A sentinel lists a server once for each address by which it has heard of it, so entries
 * with the same run id are one server. An entry that the sentinel has never reached has no run id, and counts as a server of its own.
 */
function distinctReplicas(
  entries: readonly Record<string, string>[],
): Record<"online" | "absentReplicas" | "replicaAliases", ServerAddress[]> {
  const online: ServerAddress[] = [];
  const absentReplicas: ServerAddress[] = [];
  const replicaAliases: ServerAddress[] = [];
  for (const same of Map.groupBy(entries, (one) => one.runid || one).values()) {
    const [first, ...further] = same.filter(({ flags = "" }) => !/down|disconnected/.test(flags));
    if (first !== undefined) online.push(addressFrom(first));
    else if (same.some((one) => one["slave-priority"] !== "0")) absentReplicas.push(addressFrom(same[0]!));
    replicaAliases.push(...further.map(addressFrom));
  }
  return { online, absentReplicas, replicaAliases };
}

function clusterFinder(seeds: readonly ServerAddress[], options: Options): Finder {
  let known: readonly ServerAddress[] = [];
  return {
    discover: async () => {
      // A cluster that was restarted at other addresses can only be found by the configured names.
      const asked = distinct([...known.slice(0, knownAskedMax), ...seeds]);
      const topology = await newestOf(asked, (address) => clusterTopology(address, options));
      known = topology.shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);
      return topology;
    },
    close: () => {},
  };
}

/** How many discovered nodes are queried in addition to the configured ones. A sample is enough in a large cluster. */
const knownAskedMax = 16;

async function clusterTopology(address: ServerAddress, options: Options): Promise<Topology> {
  return await ask(address, "server", options, async (redis) => {
    assertMode(address, infoFrom(await redis.info()), "cluster");
    const info = infoFrom(String(await redis.call("CLUSTER", "INFO")));
    const nodes = String(await redis.call("CLUSTER", "NODES"));
    const hosts = hostsFromSlots(await redis.call("CLUSTER", "SLOTS"), address.host);
    const shards = shardsFromNodes(nodes, address.host, hosts);
    const isAgreed = info.get("cluster_state") === "ok";
    // A node that is partitioned from the others still returns its view, which `isAgreed` marks as less reliable.
    if (isAgreed || shards.length > 0)
      return { shards, epoch: Number(info.get("cluster_current_epoch")), isAgreed };
    const facts = { fault: "unserved", isRetryable: true, isInDoubt: false, retryDelayMs: 500 } as const;
    throw new ServerError(
      "STORE_UNAVAILABLE",
      `redis at ${nameOf(address)}: the cluster is not ready: its state is ${info.get("cluster_state")}`,
      facts,
    );
  });
}

/** How long to wait for further responses after the first. */
const othersMs = 100;

/**
 * Returns the view with the highest epoch among those that arrive in time, because at first only the sentinel that leads a
 * failover knows of it. Views from servers without a quorum may be stale, and are used only if there are no others.
 *
 * @throws {ServerError} the same errors as {@link firstOf}
 */
async function newestOf(
  addresses: readonly ServerAddress[],
  question: (address: ServerAddress) => Promise<Topology>,
): Promise<Topology> {
  const answers: Topology[] = [];
  const questions = addresses.map(async (address) => {
    const topology = await question(address);
    answers.push(topology);
    return topology;
  });
  await firstOf(questions);
  await Promise.race([Promise.allSettled(questions), delay(othersMs, undefined, { ref: false })]);
  const agreed = answers.filter(({ isAgreed }) => isAgreed);
  return (agreed.length > 0 ? agreed : answers).reduce((newest, topology) =>
    topology.epoch > newest.epoch ? topology : newest,
  );
}

/**
 * Returns the first successful response.
 *
 * @throws {ServerError} if all fail: the error that says most about the cause
 */
async function firstOf(answers: readonly Promise<Topology>[]): Promise<Topology> {
  try {
    return await Promise.any(answers);
  } catch (error) {
    // `ask` throws only ServerError, and Promise.any wraps the errors in an AggregateError.
    const errors = (error as AggregateError).errors as ServerError[];
    const [newest] = errors.filter((one) => one instanceof UnusablePrimary).sort((a, b) => b.epoch - a.epoch);
    throw (
      newest ??
      errors.find(({ isRetryable }) => !isRetryable) ??
      errors.find(isCertificateError) ??
      errors[0]!
    );
  }
}

function distinct(addresses: readonly ServerAddress[]): ServerAddress[] {
  return [...new Map(addresses.map((address) => [nameOf(address), address])).values()];
}

function recordFrom(reply: readonly string[]): Record<string, string> {
  const record: Record<string, string> = {};
  for (let i = 0; i + 1 < reply.length; i += 2) record[reply[i]!] = reply[i + 1]!;
  return record;
}

function addressFrom({ ip = "", port = "" }: Record<string, string>): ServerAddress {
  return { host: ip, port: Number(port) };
}

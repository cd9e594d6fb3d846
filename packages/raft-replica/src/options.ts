import type { CallOptions, RaftError, RaftNodeOptions } from "@mon/raft";
import { assertOptionNames, raftNodeDefaults, resolveRaftNodeOptions } from "@mon/raft/internal";
import { type Address, formatAddress, isLoopback, isWildcard, parseAddress } from "./address.ts";
import type { DiskMachine, Machine } from "./machine.ts";
import { type AnyMachine, assertMachine } from "./machine-fsm.ts";

/** The options of `openReplica`. An address is `host:port`, or only a port of `127.0.0.1`. */
export interface ReplicaOptions<Command, Result, Item = unknown> {
  /** The name of this replica, unique in its cluster. 1 to 128 characters. */
  readonly id: string;
  /** The directory for the log and the snapshots. It is created if it is missing. */
  readonly directory: string;
  /** The address on which this replica serves the others. Port 0 is any free one. */
  readonly listen: string | number;
  /**
   * Addresses of replicas, which may include this one. With an empty directory, this replica joins their cluster. After `createCluster`,
   * it forms a cluster with them instead, or alone if the list is empty.
   */
  readonly join: readonly (string | number)[];
  readonly machine: Machine<Command, Result, Item> | DiskMachine<Command, Result>;
  /**
   * A random string of at least 32 characters, the same on all replicas. It authenticates and encrypts their connections, as a pre-shared
   * key of TLS 1.3. It is required if any address is not a loopback address.
   */
  readonly secret?: string | undefined;
  /** The address at which the others reach this replica. The default is `listen`, unless that is `0.0.0.0` or `[::]`. */
  readonly advertise?: string | number | undefined;
  /** The timeout of `execute`, `read`, `remove` and `leave`. Default 10,000. */
  readonly timeoutMs?: number;
  /** Cancels `openReplica`, which otherwise waits for the other replicas without a limit. It has no effect afterwards. */
  readonly signal?: AbortSignal;
  /** Called for errors that the replica outlasts, such as an unreachable peer. The default emits a warning for each kind once a minute. */
  readonly onError?: (error: RaftError) => void;
  /** Options of the Raft node, such as `electionTimeoutMs`. */
  readonly raft?: Partial<Omit<RaftNodeOptions, "forwardProposals" | "readTimeoutMs">>;
}

/** Validated options. */
export interface ResolvedOptions {
  readonly id: string;
  readonly directory: string;
  readonly listen: Address;
  readonly advertise: Address | undefined;
  /** Sorted, and without duplicates. */
  readonly join: readonly string[];
  readonly machine: AnyMachine;
  readonly secret: string | undefined;
  readonly timeoutMs: number;
  readonly raft: RaftNodeOptions;
}

const names = [
  "id",
  "directory",
  "listen",
  "join",
  "machine",
  "secret",
  "advertise",
  "timeoutMs",
  "signal",
  "onError",
  "raft",
];
const raftNames = Object.keys(raftNodeDefaults).filter(
  (name) => name !== "forwardProposals" && name !== "readTimeoutMs",
);
const secretLengthMin = 32;
/** The log takes entries, and the transport messages, of up to 16 MiB including their headers. */
const payloadBytesMax = 15 << 20;
/** A proposal is repeated after this time, in case it was lost on its way to the leader. */
const proposalTimeoutMs = 3_000;

/** @throws {TypeError | RangeError} naming the option that is missing, unknown or invalid */
export function resolveOptions(options: ReplicaOptions<unknown, unknown>): ResolvedOptions {
  assertOptionNames("openReplica", options, names);
  const { id, directory, machine, secret, timeoutMs = 10_000, raft = {} } = options;
  if (typeof id !== "string" || id.length < 1 || id.length > 128) {
    throw new TypeError(`expected id to be a string of 1 to 128 characters, got ${JSON.stringify(id)}`);
  }
  if (typeof directory !== "string" || directory === "") {
    throw new TypeError(`expected directory to be a path, got ${JSON.stringify(directory)}`);
  }
  if (!Array.isArray(options.join)) {
    throw new TypeError("expected join to be an array with the addresses of the first replicas, or []");
  }
  if (!Number.isSafeInteger(timeoutMs) || timeoutMs < 1 || timeoutMs >= 2 ** 31) {
    throw new RangeError(`expected timeoutMs to be an integer from 1 to 2147483647, got ${timeoutMs}`);
  }
  assertMachine(machine);
  if (options.onError !== undefined && typeof options.onError !== "function") {
    throw new TypeError(`expected onError to be a function, got ${typeof options.onError}`);
  }
  assertSignal(options.signal);
  assertOptionNames("the option raft", raft, raftNames);
  for (const name of ["maxEntryBytes", "maxMessageBytes"] as const) {
    if ((raft[name] ?? 0) > payloadBytesMax) {
      throw new RangeError(
        `expected raft.${name} to be at most ${payloadBytesMax} (15 MiB), got ${raft[name]}`,
      );
    }
  }
  const listen = parseAddress(options.listen, "listen", 0);
  const advertise =
    options.advertise === undefined ? undefined : parseAddress(options.advertise, "advertise");
  const join = options.join.map((address) => parseAddress(address, "each address of join"));
  assertSecret(secret, [listen, advertise ?? listen, ...join]);
  if (isWildcard(advertise ?? listen)) {
    throw new RangeError(
      `the other replicas cannot connect to ${formatAddress(advertise ?? listen)}: set advertise to an address of this machine`,
    );
  }
  return {
    id,
    directory,
    listen,
    advertise,
    join: [...new Set(join.map(formatAddress))].sort(),
    machine,
    secret,
    timeoutMs,
    raft: resolveRaftNodeOptions({ proposalTimeoutMs, ...raft, readTimeoutMs: timeoutMs }),
  };
}

/** @throws {TypeError} if the options of a call are anything but `{ signal }` */
export function assertCallOptions(caller: string, options: CallOptions): void {
  if (options instanceof AbortSignal)
    throw new TypeError(`${caller} takes its signal in an object: pass { signal }`);
  assertOptionNames(caller, options, ["signal"]);
  assertSignal(options.signal);
}

function assertSignal(signal: AbortSignal | undefined): void {
  if (signal !== undefined && typeof signal?.throwIfAborted !== "function") {
    throw new TypeError(`expected signal to be an AbortSignal, got ${typeof signal}`);
  }
}

function assertSecret(secret: unknown, addresses: readonly Address[]): void {
  const advice = "such as the output of `openssl rand -hex 32`";
  if (secret === undefined) {
    const exposed = addresses.find((address) => !isLoopback(address));
    if (exposed === undefined) return;
    throw new RangeError(
      `${formatAddress(exposed)} is not a loopback address: give all replicas the same secret, ${advice}`,
    );
  }
  if (typeof secret !== "string" || secret.length < secretLengthMin) {
    throw new RangeError(
      `the secret must be a random string of at least ${secretLengthMin} characters, ${advice}`,
    );
  }
}

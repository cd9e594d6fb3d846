import type { Server, Socket } from "node:net";
import { Code, ConnectError } from "@connectrpc/connect";
import { audiences } from "@mon/cluster";
import { AddressLimit, type NodeRequest, type NodeResponse, refuseCall } from "@mon/rpc";
import type { FailedWrites } from "../rejections/failed-writes.ts";
import type { DescriptorBudget } from "./descriptor-budget.ts";

/** The limits on the connections of one port. */
export type ConnectionLimits = Readonly<Record<"connectionsMax" | "connectionsPerAddressMax", number>>;

/** A request that was refused near a limit, or a connection that was closed at it. */
export interface ConnectionRefusal {
  readonly refused: "query" | "write" | "connection";
  readonly limit: keyof ConnectionLimits;
  readonly max: number;
  /** Set if the process's limit on open files, which this is, allows fewer connections than `limit`. `max` is then what it allows. */
  readonly openFilesMax?: number;
  /** The client's address. */
  readonly address: string;
  /** The broker's port. */
  readonly port: number;
}

interface LimiterOptions {
  /** Returns the number of connections between one threshold and the next, for a limit. */
  readonly stepOf: (max: number) => number;
  readonly refused: ((refusal: ConnectionRefusal) => void) | undefined;
  readonly failedWrites?: FailedWrites | undefined;
  /** Shared by all ports. Without it, only the configured limits apply. */
  readonly descriptors?: DescriptorBudget | undefined;
}

/** The `Retry-After` of a refused request. */
export const retryAfterSeconds = 1;
/** How many steps below a limit each threshold is. */
const steps = { write: 1, query: 2, keepAlive: 3 } as const;
const limitNames = ["connectionsPerAddressMax", "connectionsMax", "openFiles"] as const;
type LimitName = (typeof limitNames)[number];
type Counts = Readonly<Record<LimitName, number>>;
/** Each port may take this many descriptors from the reserve, so that operators reach it while another port has used up the rest. */
const guaranteedConnections = 8;

type Ends = Pick<Socket, "remoteAddress" | "remotePort" | "localPort">;

/**
 * Limits the connections of a port, and refuses requests shortly before a limit, while a client can still be told why. Only the
 * connections that were opened above a threshold are affected, and only while the count stays above it. A burst therefore loses
 * only its excess, and established senders continue.
 */
export class ConnectionLimiter {
  readonly #server: Server;
  readonly #options: LimiterOptions;
  readonly #addresses: AddressLimit;
  /** The counts when each connection was opened. The key is its remote end, because a request sees only a wrapper of the socket. */
  readonly #openedAt = new Map<string, Counts>();
  #limits: ConnectionLimits;

  constructor(server: Server, limits: ConnectionLimits, options: LimiterOptions) {
    this.#server = server;
    this.#options = options;
    this.#limits = limits;
    this.#addresses = new AddressLimit(limits.connectionsPerAddressMax);
    server.maxConnections = limits.connectionsMax;
    server.on("connection", (socket) => this.#admit(socket));
    server.on("drop", (ends) => this.#report("connection", "connectionsMax", ends ?? {}));
  }

  /** Changes the limits. It closes no connections. */
  setLimits(limits: ConnectionLimits): void {
    this.#limits = limits;
    this.#server.maxConnections = limits.connectionsMax;
    this.#addresses.max = limits.connectionsPerAddressMax;
  }

  /** Whether a connection may stay open between requests. Otherwise idle connections could cause refusals. */
  mayKeepAlive(socket: Ends): boolean {
    return this.#nearLimit(socket, steps.keepAlive) === undefined;
  }

  /** Returns the message with which a request must be refused, or undefined. After a refusal, the caller closes the connection. */
  refusalOf(operation: string, socket: Ends): string | undefined {
    const kind = kindOf(operation);
    if (kind === undefined) return undefined;
    const limit = this.#nearLimit(socket, steps[kind]);
    if (limit === undefined) return undefined;
    this.#report(kind, limit, socket, operation);
    if (limit === "openFiles")
      return `the connections to this broker are close to ${this.#textOf(limit)}: try again shortly, with fewer connections`;
    const whose = limit === "connectionsMax" ? "to this port" : `from ${socket.remoteAddress}`;
    return `the connections ${whose} are close to ${this.#textOf(limit)}: try again shortly, with fewer connections`;
  }

  #admit(socket: Socket): void {
    // A closed socket no longer has its addresses.
    const { remoteAddress, localPort = 0 } = socket;
    if (!this.#addresses.admit(socket)) {
      this.#report("connection", "connectionsPerAddressMax", { remoteAddress, localPort });
      return;
    }
    const { descriptors } = this.#options;
    descriptors?.refresh();
    if (this.#counts(socket).openFiles >= this.#maxOf("openFiles")) {
      socket.destroy();
      this.#report("connection", "openFiles", { remoteAddress, localPort });
      return;
    }
    const end = remoteEnd(socket);
    if (descriptors !== undefined) descriptors.used++;
    this.#openedAt.set(end, { ...this.#counts(socket), connectionsMax: this.#openedAt.size + 1 });
    socket.once("close", () => {
      this.#openedAt.delete(end);
      if (descriptors !== undefined) descriptors.used--;
    });
  }

  #maxOf(limit: LimitName): number {
    return limit === "openFiles"
      ? (this.#options.descriptors?.max ?? Number.POSITIVE_INFINITY)
      : this.#limits[limit];
  }

  #textOf(limit: LimitName): string {
    return limitText(this.#describe(limit));
  }

  #describe(limit: LimitName): LimitDescription {
    const max = this.#maxOf(limit);
    return limit === "openFiles"
      ? { limit: "connectionsMax", max, openFilesMax: this.#options.descriptors!.limit }
      : { limit, max };
  }

  /** Returns the number of connections that count towards each limit. */
  #counts({ remoteAddress = "" }: Ends): Counts {
    return {
      connectionsMax: this.#openedAt.size,
      connectionsPerAddressMax: this.#addresses.countOf(remoteAddress),
      openFiles: this.#openedAt.size < guaranteedConnections ? 0 : (this.#options.descriptors?.used ?? 0),
    };
  }

  #nearLimit(socket: Ends, stepsBelow: number): LimitName | undefined {
    const now = this.#counts(socket);
    return limitNames.find((limit) => {
      const max = this.#maxOf(limit);
      const threshold = max - stepsBelow * this.#options.stepOf(max);
      return now[limit] > threshold && (this.#openedAt.get(remoteEnd(socket))?.[limit] ?? 0) > threshold;
    });
  }

  #report(
    refused: ConnectionRefusal["refused"],
    limit: LimitName,
    { remoteAddress = "", localPort = 0 }: Partial<Ends>,
    operation?: string,
  ): void {
    const message = `port ${localPort} is at or near ${this.#textOf(limit)}`;
    this.#options.failedWrites?.add("connection_limit", { operation, address: remoteAddress }, message);
    this.#options.refused?.({
      refused,
      ...this.#describe(limit),
      address: remoteAddress,
      port: localPort,
    });
  }
}

type LimitDescription = Pick<ConnectionRefusal, "limit" | "max" | "openFilesMax">;

/** Names a limit and its value. */
export function limitText({ limit, max, openFilesMax }: LimitDescription): string {
  return openFilesMax === undefined
    ? `limits.${limit} (${max})`
    : `the limit on open files (${openFilesMax}, of which clients get ${max})`;
}

/** Refuses a call with a message of {@link ConnectionLimiter.refusalOf}. */
export function refuseCallNearLimit(request: NodeRequest, response: NodeResponse, message: string): void {
  response.setHeader("retry-after", retryAfterSeconds);
  refuseCall(request, response, 503, new ConnectError(message, Code.Unavailable));
}

/** Health checks, `/metrics` and administration are neither kind, because operators need them during an overload. */
function kindOf(operation: string): "write" | "query" | undefined {
  const audience = audiences.get(operation) ?? "anyone";
  if (audience === "anyone" || operation.startsWith("mon.v1.AdminService/")) return undefined;
  if (audience.includes("agent")) return "write";
  return audience.includes("reader") ? "query" : undefined;
}

function remoteEnd({ remoteAddress, remotePort }: Ends): string {
  return `${remoteAddress} ${remotePort}`;
}

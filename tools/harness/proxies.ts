import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { type BlackHole, openBlackHole } from "./black-hole.ts";
import { freePorts } from "./free-port.ts";
import type { Address, Network } from "./network.ts";

const host = "127.0.0.1";
/** Linux's shortest retransmission timeout, which doubles with each further loss of a packet. */
const retransmitMs = 200;
const retransmitsMax = 6;

/** The bytes of one connection in one direction. */
interface Flow {
  readonly from: string;
  readonly to: string;
  readonly source: Socket;
  /** The member that opened the connection and the one that accepted it. */
  readonly connection: string;
  /** Resolves when the last delayed bytes have been delivered. */
  delayed?: Promise<void>;
}

/** The port through which one member reaches another. */
interface PairProxy {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly server: Server;
  blackHole: BlackHole | undefined;
}

/**
 * A network of in-process proxies, one for each ordered pair of members, for machines without network namespaces. A cut holds
 * bytes back until it is healed, as TCP does when packets are lost, and drops the packets of new connections.
 */
export class Proxies implements Network {
  readonly kind = "proxies";
  readonly #ids: readonly string[];
  readonly #peerPorts = new Map<string, number>();
  readonly #clientPorts = new Map<string, number>();
  readonly #proxies = new Map<string, PairProxy>();
  readonly #flows = new Set<Flow>();
  readonly #cuts = new Set<string>();
  readonly #blocked = new Set<string>();
  readonly #lossy = new Map<string, () => boolean>();
  /** The last update of the listeners. Faults may overlap, so updates run one after another. */
  #updating: Promise<void> = Promise.resolve();

  constructor(ids: readonly string[]) {
    this.#ids = ids;
  }

  async open(): Promise<void> {
    // Each member has two ports of its own, and a proxy for each other member.
    const ports = await freePorts(this.#ids.length * (this.#ids.length + 1));
    for (const id of this.#ids) {
      this.#peerPorts.set(id, ports.pop()!);
      this.#clientPorts.set(id, ports.pop()!);
    }
    for (const from of this.#ids)
      for (const to of this.#ids) if (from !== to) await this.#listen(from, to, ports.pop()!);
  }

  peerAddress(from: string, to: string): Address {
    const port = from === to ? this.#peerPorts.get(to) : this.#proxies.get(pair(from, to))?.port;
    return { host, port: port! };
  }

  clientAddress(id: string): Address {
    return { host, port: this.#clientPorts.get(id)! };
  }

  commandOf(_id: string, command: readonly string[]): readonly string[] {
    return command;
  }

  async cut(from: string, to: string): Promise<void> {
    this.#cuts.add(pair(from, to));
    await this.#applyCuts();
  }

  async restore(from: string, to: string): Promise<void> {
    this.#cuts.delete(pair(from, to));
    await this.#applyCuts();
  }

  /** Drops the connections that `from` opens to `to`, as a firewall does. Those that `to` opens keep working. */
  async block(from: string, to: string): Promise<void> {
    this.#blocked.add(pair(from, to));
    await this.#applyCuts();
  }

  /** Models packet loss on the links of a member: a lost chunk, and all after it, wait for TCP's retransmission. */
  losePackets(id: string, isLost: () => boolean): void {
    this.#lossy.set(id, isLost);
  }

  async heal(): Promise<void> {
    this.#blocked.clear();
    this.#lossy.clear();
    this.#cuts.clear();
    await this.#applyCuts();
  }

  async close(): Promise<void> {
    // The caller of a failed update has received its error.
    await this.#updating.catch(() => {});
    const proxies = [...this.#proxies.values()];
    this.#proxies.clear();
    for (const { server } of proxies) server.close();
    for (const { source } of this.#flows) source.destroy();
    await Promise.all(proxies.map(({ blackHole }) => blackHole?.[Symbol.asyncDispose]()));
  }

  async #listen(from: string, to: string, port: number): Promise<void> {
    const server = createServer((near) => {
      const far = connect(this.#peerPorts.get(to)!, host);
      this.#carry({ from, to, source: near, connection: pair(from, to) }, far);
      this.#carry({ from: to, to: from, source: far, connection: pair(from, to) }, near);
    });
    this.#proxies.set(pair(from, to), { from, to, port, server, blackHole: undefined });
    await once(server.listen(port, host), "listening");
  }

  #applyCuts(): Promise<void> {
    for (const { from, to, source, connection } of this.#flows) {
      if (this.#cuts.has(pair(from, to)) || this.#blocked.has(connection)) source.pause();
      else source.resume();
    }
    this.#updating = this.#updating.then(() =>
      Promise.all([...this.#proxies.values()].map((proxy) => this.#updateListener(proxy))).then(() => {}),
    );
    return this.#updating;
  }

  /** Replaces the listener with a black hole while either direction is cut, because a TCP handshake needs both. */
  async #updateListener(proxy: PairProxy): Promise<void> {
    const { from, to, port, server, blackHole } = proxy;
    const isCut =
      this.#cuts.has(pair(from, to)) || this.#cuts.has(pair(to, from)) || this.#blocked.has(pair(from, to));
    if (isCut && blackHole === undefined) {
      server.close();
      proxy.blackHole = await openBlackHole(port);
    } else if (!isCut && blackHole !== undefined) {
      proxy.blackHole = undefined;
      await blackHole[Symbol.asyncDispose]();
      await once(server.listen(port, host), "listening");
    }
  }

  #deliver(flow: Flow, target: Socket, chunk: Buffer): void {
    const isLost = this.#lossy.get(flow.from) ?? this.#lossy.get(flow.to);
    let losses = 0;
    while (losses < retransmitsMax && isLost?.()) losses++;
    if (losses === 0 && flow.delayed === undefined) {
      target.write(chunk);
      return;
    }
    const arrived = losses === 0 ? undefined : delay(retransmitMs * (2 ** losses - 1));
    flow.delayed = Promise.all([flow.delayed, arrived]).then(() => void target.write(chunk));
  }

  #carry(flow: Flow, target: Socket): void {
    const { from, source, to } = flow;
    this.#flows.add(flow);
    source.setNoDelay(true);
    // There is no flow control: members bound what they send, and pausing a member is a separate fault.
    source.on("data", (chunk: Buffer) => this.#deliver(flow, target, chunk));
    source.on("error", () => target.destroy());
    source.once("close", () => {
      this.#flows.delete(flow);
      target.destroy();
    });
    if (this.#cuts.has(pair(from, to))) source.pause();
  }
}

function pair(from: string, to: string): string {
  return `${from}>${to}`;
}

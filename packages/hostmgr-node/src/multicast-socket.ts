import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { networkInterfaces } from "node:os";
import { assertOptionNames } from "@mon/base/internal";
import { HostIoError } from "./errors.ts";

/** The group, the port and the callbacks. */
export interface MulticastSocketOptions {
  /** An address of 224.0.0.0/4; default 239.255.77.79. */
  readonly group?: string | undefined;
  /** Default 7446; 0 for a free port. */
  readonly port?: number | undefined;
  /** Addresses of network interfaces. Default: all IPv4 addresses except loopback, as they come and go. */
  readonly interfaces?: readonly string[] | undefined;
  /** Called for each packet from any sender. Must not throw. */
  readonly onPacket: (bytes: Uint8Array, from: string) => void;
  /** Called when an interface does not work, once for each reason. Must not throw. */
  readonly onFault: (error: HostIoError) => void;
}

/** How often the list of network interfaces is refreshed. */
const refreshEveryMs = 30_000;
/** A TTL of 1 keeps packets in the local network. */
const hops = 1;

/**
 * Sends to a multicast group on each network interface, and receives what others send. An interface that fails is tried again.
 *
 *     created ──start──▶ open ──stop──▶ closed
 */
export class MulticastSocket {
  readonly #group: string;
  readonly #options: MulticastSocketOptions;
  readonly #senders = new Map<string, Socket>();
  readonly #faults = new Map<string, string>();
  #port: number;
  #receiver: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: MulticastSocketOptions) {
    assertOptionNames("MulticastSocket", options, ["group", "port", "interfaces", "onPacket", "onFault"]);
    this.#options = options;
    this.#group = options.group ?? "239.255.77.79";
    this.#port = options.port ?? 7_446;
  }

  /** Addresses of the interfaces that work. */
  get interfaces(): readonly string[] {
    return [...this.#senders.keys()];
  }

  /** @returns the port @throws the system's error when the port cannot be opened */
  async start(): Promise<number> {
    // The brokers and agents of a machine share the port.
    const receiver = createSocket({ type: "udp4", reuseAddr: true });
    this.#receiver = receiver;
    receiver.bind(this.#port);
    await once(receiver, "listening");
    this.#port = receiver.address().port;
    receiver.on("message", (bytes, { address }) => this.#options.onPacket(bytes, address));
    receiver.on("error", (error) => this.#failed(this.#group, error));
    receiver.unref();
    await this.#refresh();
    // Listing the interfaces fails while the process has no free file descriptor. The known ones then stay in use.
    this.#timer = setInterval(() => void this.#refresh().catch(() => {}), refreshEveryMs);
    this.#timer.unref();
    return this.#port;
  }

  /** Sends to the group on each interface. A failure is reported to `onFault`, and not retried. */
  send(bytes: Uint8Array): void {
    for (const [address, sender] of this.#senders)
      sender.send(bytes, this.#port, this.#group, (error) => {
        if (error !== null) this.#failed(address, error);
      });
  }

  /** Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    const sockets = [this.#receiver, ...this.#senders.values()].filter((socket) => socket !== undefined);
    this.#receiver = undefined;
    this.#senders.clear();
    await Promise.all(sockets.map((socket) => new Promise<void>((resolve) => socket.close(resolve))));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /** Opens new interfaces, and closes those that are gone. */
  async #refresh(): Promise<void> {
    const current = new Set(this.#options.interfaces ?? ownAddresses());
    for (const [address, sender] of this.#senders)
      if (!current.has(address)) {
        this.#senders.delete(address);
        this.#faults.delete(address);
        sender.close();
      }
    for (const address of current) if (!this.#senders.has(address)) await this.#open(address);
  }

  async #open(address: string): Promise<void> {
    const sender = createSocket("udp4");
    try {
      sender.bind(0, address);
      await once(sender, "listening");
      sender.setMulticastInterface(address);
      sender.setMulticastTTL(hops);
      sender.setMulticastLoopback(true);
      sender.on("error", (error) => this.#failed(address, error));
      sender.unref();
      if (this.#receiver === undefined) throw new Error("the socket was closed");
      this.#join(this.#receiver, address);
      this.#senders.set(address, sender);
      this.#faults.delete(address);
    } catch (error) {
      sender.close();
      if (this.#receiver !== undefined) this.#failed(address, error);
    }
  }

  #join(receiver: Socket, address: string): void {
    try {
      receiver.addMembership(this.#group, address);
    } catch (error) {
      // Two addresses of one interface share a membership.
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }

  #failed(address: string, error: unknown): void {
    const fault = HostIoError.from(error, "HOST_IO_NO_MULTICAST");
    if (this.#faults.get(address) === fault.message) return;
    this.#faults.set(address, fault.message);
    this.#options.onFault(
      new HostIoError("HOST_IO_NO_MULTICAST", `${address}: ${fault.message}`, { cause: error }),
    );
  }
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((addresses = []) =>
    addresses.filter(({ family, internal }) => family === "IPv4" && !internal).map(({ address }) => address),
  );
}

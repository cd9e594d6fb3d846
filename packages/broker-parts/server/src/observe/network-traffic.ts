import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { addCounters, type LabelledValues } from "@mon/runtime";
import type { Registry } from "prom-client";

interface Traffic {
  received: number;
  sent: number;
}

/** The name for connections that this process has opened. */
const outgoing = "outgoing";

/**
 * Counts the bytes of all TCP connections of the process, by local port. Node announces each connection, and its socket already
 * counts the bytes, so this adds no cost per packet.
 *
 * @see https://nodejs.org/api/diagnostics_channel.html#tcp-socket
 */
export class NetworkTraffic {
  readonly #open = new Map<Socket, number | typeof outgoing>();
  /** Bytes of closed connections. */
  readonly #ended = new Map<number | typeof outgoing, Traffic>();
  readonly #accepted = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    // A closed connection has no port any more.
    if (socket.localPort !== undefined) this.#follow(socket, socket.localPort);
  };
  readonly #connecting = (message: unknown): void => {
    this.#follow((message as { readonly socket: Socket }).socket, outgoing);
  };

  start(): void {
    subscribe("net.server.socket", this.#accepted);
    subscribe("net.client.socket", this.#connecting);
  }

  stop(): void {
    unsubscribe("net.server.socket", this.#accepted);
    unsubscribe("net.client.socket", this.#connecting);
  }

  /** @param ports - the names of ports, read each time; other ports are not reported */
  addTo(registry: Registry, ports: ReadonlyMap<number, string>): void {
    const add = (name: string, help: string, what: keyof Traffic): void =>
      addCounters(registry, { name, help, labelNames: ["port"] }, () => this.#read(ports, what));
    const which = "by the port that callers use, or outgoing for connections that this broker opens";
    add("mon_network_receive_bytes_total", `Bytes received, ${which}.`, "received");
    add("mon_network_transmit_bytes_total", `Bytes sent, ${which}.`, "sent");
  }

  #read(ports: ReadonlyMap<number, string>, what: keyof Traffic): LabelledValues {
    const totals = new Map([...this.#ended].map(([port, traffic]) => [port, traffic[what]]));
    for (const [socket, port] of this.#open)
      totals.set(port, (totals.get(port) ?? 0) + trafficOf(socket)[what]);
    return [...ports, [outgoing, outgoing] as const].map(
      ([port, name]) => [{ port: name }, totals.get(port) ?? 0] as const,
    );
  }

  #follow(socket: Socket, port: number | typeof outgoing): void {
    this.#open.set(socket, port);
    socket.once("close", () => {
      this.#open.delete(socket);
      const { received, sent } = trafficOf(socket);
      const before = this.#ended.get(port) ?? { received: 0, sent: 0 };
      this.#ended.set(port, { received: before.received + received, sent: before.sent + sent });
    });
  }
}

function trafficOf({ bytesRead, bytesWritten }: Socket): Traffic {
  return { received: bytesRead, sent: bytesWritten };
}

import type { Socket } from "node:net";

/** Limits the connections that a server accepts from one address. */
export class AddressLimit {
  /** Maximum connections from one address. Lowering it does not close open connections. */
  max: number;
  readonly #connections = new Map<string, number>();

  constructor(max: number) {
    this.max = max;
  }

  /** Returns the number of open connections from an address. */
  countOf(address: string): number {
    return this.#connections.get(address) ?? 0;
  }

  /** Accepts a connection, or closes it if the address has too many. @returns whether it was accepted */
  admit(socket: Socket): boolean {
    const address = socket.remoteAddress ?? "";
    const connections = this.countOf(address) + 1;
    if (connections > this.max) {
      socket.destroy();
      return false;
    }
    this.#connections.set(address, connections);
    socket.once("close", () => {
      const left = this.#connections.get(address)! - 1;
      if (left === 0) this.#connections.delete(address);
      else this.#connections.set(address, left);
    });
    return true;
  }
}

import { randomBytes } from "node:crypto";
import { BeaconSender, beaconKeyOf } from "@mon/hostmgr/hosts";
import { MulticastSocket } from "@mon/hostmgr-node";
import type { Identity, ListenAddress } from "./identity-server.ts";

/** Where beacons go. */
export interface BeaconGroup {
  /** A multicast address of IPv4. */
  readonly address: string;
  readonly port: number;
}

/** What beacons contain, and where they go. */
export interface BeaconOptions {
  /** What agents and brokers share. */
  readonly secret: string;
  readonly group: BeaconGroup;
  /** Where the agent can be identified. */
  readonly listen: ListenAddress;
  readonly identity: Identity;
  /** The cluster that it reports to; empty until a broker has named it. */
  readonly clusterId: () => string;
  /** Told why nothing goes out at an interface. */
  readonly onFault: (reason: string) => void;
}

/** Announces the agent, and where it can be identified, to brokers of the same network that have the secret. */
export class Beacon {
  readonly #multicast: MulticastSocket;
  readonly #sender: BeaconSender;

  /** @throws {RangeError} for a secret of fewer than 16 characters */
  constructor({ secret, group, listen, identity, clusterId, onFault }: BeaconOptions) {
    const { version, hostId: id } = identity;
    // Brokers ask the address that a beacon came from: it must leave by the one that the identity server listens on.
    const interfaces = isAny(listen)
      ? {}
      : { interfaces: [listen.host === "localhost" ? "127.0.0.1" : listen.host] };
    this.#multicast = new MulticastSocket({
      group: group.address,
      port: group.port,
      ...interfaces,
      onPacket() {},
      onFault: ({ message }) => onFault(message),
    });
    this.#sender = new BeaconSender({
      clock: {
        now: () => Date.now(),
        setTimeout(callback, delayMs) {
          const timer = setTimeout(callback, delayMs);
          return { cancel: () => clearTimeout(timer) };
        },
      },
      random: Math.random,
      nonce: () => randomBytes(12),
      key: beaconKeyOf(secret),
      beacon: () => ({ role: "agent", id, clusterId: clusterId(), port: listen.port, version }),
      send: (bytes) => this.#multicast.send(bytes),
    });
  }

  /** @throws the system's error when the group's port cannot be used */
  async start(): Promise<void> {
    await this.#multicast.start();
    this.#sender.start();
  }

  async stop(): Promise<void> {
    this.#sender.stop();
    await this.#multicast.stop();
  }
}

function isAny({ host }: ListenAddress): boolean {
  return host === "0.0.0.0" || host === "::";
}

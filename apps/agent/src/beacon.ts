import { randomBytes } from "node:crypto";
import { BeaconSender, beaconKeyOf } from "@mon/hostmgr/hosts";
import { MulticastSocket } from "@mon/hostmgr-node";
import type { Identity, ListenAddress } from "./identity-server.ts";

/** The multicast group to which beacons are sent. */
export interface BeaconGroup {
  /** An IPv4 multicast address. */
  readonly address: string;
  readonly port: number;
}

/** What beacons contain, and where they go. */
export interface BeaconOptions {
  /** The secret that agents and brokers share. Beacons are signed with a key derived from it. */
  readonly secret: string;
  readonly group: BeaconGroup;
  /** The address of the agent's identity server. */
  readonly listen: ListenAddress;
  readonly identity: Identity;
  /** Returns the id of the cluster that the agent reports to, or an empty string before it has registered. */
  readonly clusterId: () => string;
  /** Called with the reason when beacons cannot be sent on an interface. */
  readonly onFault: (reason: string) => void;
}

/** Announces the agent and its identity server by multicast to brokers on the same network that share the secret. */
export class Beacon {
  readonly #multicast: MulticastSocket;
  readonly #sender: BeaconSender;

  /** @throws {RangeError} for a secret of fewer than 16 characters */
  constructor({ secret, group, listen, identity, clusterId, onFault }: BeaconOptions) {
    const { version, hostId: id } = identity;
    // Brokers connect to a beacon's source address, so beacons must leave by the interface that the identity server listens on.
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
  return host === "" || host === "0.0.0.0" || host === "::";
}

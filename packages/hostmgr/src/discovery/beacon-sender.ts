import type { Clock, Timer } from "@mon/base/internal";
import { type Beacon, type BeaconKey, encodeBeacon } from "./beacon.ts";

export interface BeaconSenderDeps {
  readonly clock: Clock;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  /** 12 bytes from a cryptographic random generator. */
  readonly nonce: () => Uint8Array;
  readonly key: BeaconKey;
  /** The current beacon. */
  readonly beacon: () => Beacon;
  /** Sends the bytes. Must not throw. */
  readonly send: (bytes: Uint8Array) => void;
}

/** The first beacons are a second apart, so that a lost one does not delay the discovery by half a minute. */
const firstTimes = 3;
const firstEveryMs = 1_000;
/** The interval of later beacons, with jitter, so that the senders of a network do not synchronize. */
const everyMs = 30_000;
const jitter = 0.2;

/** Sends a beacon three times, and then every 24 to 36 seconds. */
export class BeaconSender {
  readonly #deps: BeaconSenderDeps;
  #timer: Timer | undefined;
  #sent = 0;
  #state: "created" | "sending" | "stopped" = "created";

  constructor(deps: BeaconSenderDeps) {
    this.#deps = deps;
  }

  start(): void {
    if (this.#state !== "created") return;
    this.#state = "sending";
    this.#send();
  }

  stop(): void {
    this.#state = "stopped";
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #send(): void {
    if (this.#state !== "sending") return;
    const { clock, random, nonce, key, beacon, send } = this.#deps;
    send(encodeBeacon(beacon(), { key, nonce: nonce(), atMs: clock.now() }));
    this.#sent++;
    const waitMs = this.#sent < firstTimes ? firstEveryMs : everyMs * (1 + jitter * (2 * random() - 1));
    this.#timer = clock.setTimeout(() => this.#send(), waitMs);
  }
}

import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { LevelStore } from "@mon/level-store";
import { privateMemoryBytes } from "@mon/runtime";

/** Preloaded into a broker: each SIGUSR2 switches the fault that `FAULT` names on or off. */
let isOn = false;
process.on("SIGUSR2", () => {
  isOn = !isOn;
});

const faults: Readonly<Record<string, () => void>> = {
  /** Resets all incoming connections, as a firewall would. */
  network() {
    const sockets = new Set<Socket>();
    const reset = (): void => {
      if (isOn) for (const socket of sockets) socket.destroy();
    };
    subscribe("net.server.socket", (message) => {
      const { socket } = message as { socket: Socket };
      sockets.add(socket.once("close", () => sockets.delete(socket)));
      reset();
    });
    process.on("SIGUSR2", reset);
  },

  /** Acknowledges writes without storing them. */
  store() {
    const { write } = LevelStore.prototype;
    LevelStore.prototype.write = async function (fragments) {
      if (!isOn) return await write.call(this, fragments);
      return fragments.map(() => ({ status: "stored", durability: "fsync", copies: 1 }));
    };
  },

  /** Keeps the main thread busy. */
  cpu() {
    process.on("SIGUSR2", function spin() {
      for (const endMs = performance.now() + 5; performance.now() < endMs; );
      if (isOn) setImmediate(spin);
    });
  },

  /** Gives the process the memory limit of a small container, and fills it. */
  memory() {
    const limitBytes = 512 * 2 ** 20;
    process.constrainedMemory = () => limitBytes;
    const ballast = new ArrayBuffer(0, { maxByteLength: limitBytes });
    process.on("SIGUSR2", () => {
      ballast.resize(isOn ? limitBytes - privateMemoryBytes() : 0);
      new Uint8Array(ballast).fill(1);
    });
  },
};

faults[process.env.FAULT!]!();

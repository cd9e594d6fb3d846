import { LevelStore } from "@mon/level-store";

/** Preloaded into a broker: blocks all writes to its store until the broker receives SIGUSR2. */
const { promise: released, resolve: release } = Promise.withResolvers<void>();
process.once("SIGUSR2", () => release());
const write = LevelStore.prototype.write;

LevelStore.prototype.write = async function (fragments) {
  await released;
  return write.call(this, fragments);
};

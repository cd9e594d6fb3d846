import { LevelStore } from "@mon/level-store";
import { StoreError } from "@mon/store";

/** Preloaded into a broker: makes every read from its store fail. */
LevelStore.prototype.read = () => {
  throw new StoreError("STORE_UNAVAILABLE", "nothing can be read");
};

/** Limits the bytes in flight to each peer. A slow peer fills only its own budget, and further writes to it fail at once. */
export class PeerBudgets {
  readonly #bytesMax: number;
  readonly #inFlight = new Map<string, number>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Reserves bytes, or returns false if the budget is full. A peer with nothing in flight accepts any size. */
  take(nodeId: string, bytes: number): boolean {
    const inFlight = this.#inFlight.get(nodeId) ?? 0;
    if (inFlight > 0 && inFlight + bytes > this.#bytesMax) return false;
    this.#inFlight.set(nodeId, inFlight + bytes);
    return true;
  }

  giveBack(nodeId: string, bytes: number): void {
    const left = (this.#inFlight.get(nodeId) ?? 0) - bytes;
    if (left > 0) this.#inFlight.set(nodeId, left);
    else this.#inFlight.delete(nodeId);
  }
}

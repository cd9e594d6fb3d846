import { createRing, type HashRing } from "@mon/hashring";

/** A client that spreads keys over cache servers. Clients with the same server ids choose the same server for a key. */
export class ShardedCache {
  #ring: HashRing = createRing({ members: [] });
  readonly #urls = new Map<string, string>();

  /** The ring hashes the id and not the URL, so a server keeps its keys when its address changes. */
  add(id: string, url: string): void {
    this.#ring = this.#ring.add({ id });
    this.#urls.set(id, url);
  }

  /** Removes a server. Only its keys move to other servers. */
  remove(id: string): void {
    this.#ring = this.#ring.remove(id);
    this.#urls.delete(id);
  }

  async set(key: string, value: string): Promise<void> {
    await fetch(this.#urlOf(key), { method: "PUT", body: value });
  }

  async get(key: string): Promise<string | undefined> {
    const response = await fetch(this.#urlOf(key));
    const value = await response.text();
    return response.ok ? value : undefined;
  }

  #urlOf(key: string): string {
    const owner = this.#ring.owner(key);
    if (owner === undefined) throw new Error("the cache has no servers: add one first");
    return `${this.#urls.get(owner)}/?key=${encodeURIComponent(key)}`;
  }
}

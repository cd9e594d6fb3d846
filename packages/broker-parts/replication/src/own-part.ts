import type { Partition } from "@mon/store";
import type { Piece } from "@mon/store/internal";
import { type ContentId, contentIdOf, contentKey } from "./content.ts";
import type { NamedPart } from "./peer.ts";

/** The content ids of the pieces of a partition that this broker has on disk. Ids are added as copies arrive. */
export class OwnPart implements NamedPart {
  readonly partition: Partition;
  readonly ids: ContentId[] = [];
  readonly #keys = new Set<string>();

  private constructor(partition: Partition) {
    this.partition = partition;
  }

  /** @param stored - all local pieces of the partition */
  static async of(partition: Partition, stored: AsyncIterable<Piece>): Promise<OwnPart> {
    const part = new OwnPart(partition);
    for await (const piece of stored) part.add(contentIdOf(piece));
    return part;
  }

  add(id: ContentId): void {
    this.ids.push(id);
    this.#keys.add(contentKey(id));
  }

  hasAll(ids: readonly ContentId[]): boolean {
    return ids.every((id) => this.#keys.has(contentKey(id)));
  }
}

import type { Shape } from "../segments/series-parts.ts";
import { targetLabels } from "../segments/series-parts.ts";
import type { ShapeCollector } from "./label-values.ts";
import type { ShapeCandidates } from "./shape-candidates.ts";

/** Collects the label names of shapes. One visible series confirms its names, and the series that have no others are skipped. */
export class LabelNames implements ShapeCollector {
  readonly confirmed: string[] = [];
  readonly #confirmed = new Set<string>(["__name__", ...targetLabels]);

  needs({ labels }: Shape): boolean {
    for (let i = 0; i < labels.length; i++) if (!this.#confirmed.has(labels[i]!.name)) return true;
    return false;
  }

  /** The search must not have segments with deleted or expired samples, so that each series is certain. */
  add({ labels }: Shape): void {
    for (const { name } of labels) {
      if (!this.#confirmed.has(name)) this.confirmed.push(name);
      this.#confirmed.add(name);
    }
  }

  async narrow(shapes: ShapeCandidates, known: number | undefined): Promise<void> {
    // Before the first name is confirmed, nearly every shape is needed.
    if (this.confirmed.length > (known ?? 0)) await shapes.keepOtherLabels(this.#confirmed);
  }
}

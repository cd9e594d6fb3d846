import type { Shape } from "../segments/series-parts.ts";
import { valueIn } from "./part-filter.ts";
import type { ShapeCandidates } from "./shape-candidates.ts";

/** Collects something about the shapes of a search, instead of its series. */
export interface ShapeCollector {
  readonly confirmed: readonly string[];
  /** Whether a shape would add anything. */
  needs(shape: Shape): boolean;
  /** @param isCertain - false if the series may have no visible samples */
  add(shape: Shape, isCertain: boolean): void;
  /** Removes candidates that are not needed. @param known - the length of `confirmed` at the last call for these candidates */
  narrow(shapes: ShapeCandidates, known: number | undefined): Promise<void>;
}

/** Collects the values of a label of shapes. One visible series confirms a value, and the other series that have it are skipped. */
export class LabelValues implements ShapeCollector {
  readonly label: string;
  /** In the order in which they were confirmed. */
  readonly confirmed: string[] = [];
  readonly #confirmed = new Set<string>();
  /** The values of series whose samples may all be deleted or expired. Only their pages would show that. */
  readonly #doubtful = new Set<string>();

  constructor(label: string) {
    this.label = label;
  }

  /** Whether a shape has a value that is not confirmed yet. */
  needs(shape: Shape): boolean {
    const value = this.#valueOf(shape);
    return value !== "" && !this.#confirmed.has(value);
  }

  add(shape: Shape, isCertain: boolean): void {
    const value = this.#valueOf(shape);
    if (!isCertain) this.#doubtful.add(value);
    else if (this.#confirmed.add(value).size > this.confirmed.length) this.confirmed.push(value);
  }

  narrow(shapes: ShapeCandidates, known: number | undefined): Promise<void> {
    return known === undefined
      ? shapes.keepOtherValues(this.label, this.confirmed)
      : shapes.removeValues(this.label, this.confirmed.slice(known));
  }

  /** Returns the values, or undefined if the indexes cannot decide on one of them. */
  finish(): string[] | undefined {
    return [...this.#doubtful].every((value) => this.#confirmed.has(value)) ? this.confirmed : undefined;
  }

  #valueOf({ name, labels }: Shape): string {
    return this.label === "__name__" ? name : (valueIn(labels, this.label) ?? "");
  }
}

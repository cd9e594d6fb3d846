import { positionAt } from "../errors.ts";
import type { Span } from "../syntax/expression.ts";

/**
 * Collects the distinct annotations of a result. Warnings mean that it may be wrong, infos that it may not be what was
 * intended.
 */
export class Annotations {
  readonly #text: string;
  readonly #warnings = new Set<string>();
  readonly #infos = new Set<string>();

  /** @param text - the query string, for the line and column in each annotation */
  constructor(text: string) {
    this.#text = text;
  }

  get warnings(): readonly string[] {
    return [...this.#warnings];
  }

  get infos(): readonly string[] {
    return [...this.#infos];
  }

  warn(message: string, about: Span): void {
    this.#add(this.#warnings, `PromQL warning: ${message}`, about);
  }

  inform(message: string, about: Span): void {
    this.#add(this.#infos, `PromQL info: ${message}`, about);
  }

  /** Adds annotations that are already complete: those of a source, or of a part that was evaluated elsewhere. */
  adopt(warnings: readonly string[] = [], infos: readonly string[] = []): void {
    for (const warning of warnings) if (this.#warnings.size < notesMax) this.#warnings.add(warning);
    for (const info of infos) if (this.#infos.size < notesMax) this.#infos.add(info);
  }

  #add(notes: Set<string>, message: string, { start }: Span): void {
    if (notes.size >= notesMax) return;
    const { line, column } = positionAt(this.#text, start);
    notes.add(`${message} (${line}:${column})`);
  }
}

/** Limit on the warnings, and on the infos, of one result. One for each metric could add up to thousands. */
const notesMax = 10;

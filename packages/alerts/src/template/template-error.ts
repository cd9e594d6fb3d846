/** A template cannot be parsed, or cannot be executed with its data. The message follows Go's wording. */
export class TemplateError extends Error {
  override readonly name = "TemplateError";
  readonly code = "TEMPLATE_INVALID";

  /** Recognizes errors of another copy of this package by their code: npm installs two copies where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === TemplateError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("TEMPLATE_")
      : super[Symbol.hasInstance](error);
  }
}

/** @throws {TemplateError} always */
export function fail(message: string): never {
  throw new TemplateError(message);
}

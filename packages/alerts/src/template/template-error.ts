/** A template cannot be parsed, or cannot be executed with its data. The message follows Go's wording. */
export class TemplateError extends Error {
  override readonly name = "TemplateError";
}

/** @throws {TemplateError} always */
export function fail(message: string): never {
  throw new TemplateError(message);
}

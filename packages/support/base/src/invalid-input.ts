/**
 * Tells invalid input from programming errors. It is not part of the API, and may change in any minor release.
 */

/**
 * A request, file or option is invalid, and will be refused again if it is repeated. The message is meant for its author.
 *
 * Its `name` is `RangeError`, which the libraries document. Code that blames a client must test for this class,
 * because the JavaScript engine throws a `RangeError` for programming errors too.
 */
export class InvalidInputError extends RangeError {
  /** Marks the class. It is a getter, so that errors have no property that a plain `RangeError` lacks. */
  get isInvalidInput(): true {
    return true;
  }

  /** Makes `instanceof` match by that mark, because npm may install several versions of this package side by side. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === InvalidInputError
      ? error instanceof RangeError && "isInvalidInput" in error
      : super[Symbol.hasInstance](error);
  }
}

/** V8's messages for a stack overflow and for a string above its maximum length. These errors have no code. */
const engineLimits: readonly string[] = ["Maximum call stack size exceeded", "Invalid string length"];

/**
 * Returns whether a parser or converter failed because of its document. That includes a document that is nested too deeply for
 * the engine, or expands to a string that is too long for it.
 */
export function isInvalidDocument(error: unknown): error is RangeError {
  return (
    error instanceof InvalidInputError ||
    (error instanceof RangeError && engineLimits.includes(error.message))
  );
}

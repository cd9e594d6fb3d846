/** The codes of {@link MigrationError}. */
export type MigrationErrorCode = "MIGRATION_UNDER_WAY" | "MIGRATION_TARGET_DIFFERS" | "MIGRATION_CANCELLED";

/** An error of this package. Errors of the stores are not wrapped. */
export class MigrationError extends Error {
  override readonly name = "MigrationError";
  readonly code: MigrationErrorCode;

  constructor(code: MigrationErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** Matches by code, so that `instanceof` also works when npm has installed two versions of this package. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === MigrationError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("MIGRATION_")
      : super[Symbol.hasInstance](error);
  }
}

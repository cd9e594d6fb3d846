/** What can be wrong with a migration; the README says what to do about each. */
export type MigrationErrorCode = "MIGRATION_UNDER_WAY" | "MIGRATION_TARGET_DIFFERS" | "MIGRATION_CANCELLED";

/** An error of this package. Errors of the stores pass as they are. */
export class MigrationError extends Error {
  override readonly name = "MigrationError";
  readonly code: MigrationErrorCode;

  constructor(code: MigrationErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  /** An error of another copy of this package is known by its code: npm installs two where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === MigrationError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("MIGRATION_")
      : super[Symbol.hasInstance](error);
  }
}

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
}

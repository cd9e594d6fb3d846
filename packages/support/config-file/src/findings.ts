/**
 * How mon treats a part of another program's configuration:
 *
 * - `works`: as in that program
 * - `differs`: the behaviour is not the same, but no target, rule or notification is lost
 * - `unsupported`: a feature is lost
 * - `warning`: the file is valid, but something that it needs is missing
 */
export type FindingKind = "works" | "differs" | "unsupported" | "warning";

/** A statement about one field of a configuration file. It never contains a secret. */
export interface Finding {
  readonly kind: FindingKind;
  /** The path of the field, such as `scrape_configs[0].ec2_sd_configs`. */
  readonly field: string;
  readonly message: string;
}

/** A file that a configuration names. */
export interface FileReference {
  /** The path of the field. */
  readonly field: string;
  /** A file name or a glob pattern, resolved against the directory of the configuration. */
  readonly file: string;
}

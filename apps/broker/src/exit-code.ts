/** The broker's exit codes (R33). They follow sysexits.h. */
export const ExitCode = {
  /** The broker shut down cleanly, and stored all reports that it had accepted. */
  drained: 0,
  /** A port is in use, or the listen address does not belong to this machine. */
  portUnavailable: 69,
  /** An internal error occurred, or the shutdown did not complete. */
  broken: 70,
  /** The data directory is locked, cannot be written, or has data of a newer release. */
  dataUnusable: 73,
  /** The configuration is invalid. */
  configInvalid: 78,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** The agent's exit codes. */
export const exitCodes: {
  /** The agent finished or shut down cleanly. */
  readonly ok: 0;
  /** `--once`: a broker answered, but did not store every sample. */
  readonly incomplete: 1;
  /** A flag or environment variable is invalid. */
  readonly usage: 2;
  /** `--once`: no broker answered. */
  readonly unreachable: 5;
  /** `--listen`: the port is in use, or the address does not belong to this machine. */
  readonly addressInUse: 69;
  /** An internal error occurred. */
  readonly broken: 70;
  /** Another agent uses the directory of `--data-dir`. */
  readonly dataDirInUse: 73;
} = Object.freeze({
  ok: 0,
  incomplete: 1,
  usage: 2,
  unreachable: 5,
  addressInUse: 69,
  broken: 70,
  dataDirInUse: 73,
});

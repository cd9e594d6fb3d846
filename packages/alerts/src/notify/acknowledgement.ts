/** Says that a person is handling a firing alert. It stops the alert's repeated notifications until the alert resolves. */
export interface Acknowledgement {
  /** The fingerprint of the alert's labels, without external labels. */
  readonly fingerprint: string;
  /** When the alert became active. An alert with the same labels that becomes active later is not acknowledged. */
  readonly activeAtMs: number;
  readonly createdAtMs: number;
  readonly createdBy: string;
  readonly comment: string;
  /** The verified identity that made it, whereas the client chooses `createdBy`. */
  readonly changedBy?: string;
}

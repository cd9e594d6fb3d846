/** Names a delete of a cluster. A store keeps the mark of the last one that it has applied, so that it applies none twice. */
export interface DeleteMark {
  /** The id that the cluster was formed with. */
  readonly clusterId: string;
  /** The ring epoch that began with the delete; 0 before the first. */
  readonly epoch: number;
}

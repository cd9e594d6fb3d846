/** What `monctl cluster` and the console show about a cluster's load. It is not part of the API, and any minor release may change it. */

export { type Headroom, headroomOf, type Resource, type ResourceHeadroom } from "./capacity/headroom.ts";
export { type BrokerFigures, type LoadFigure, loadQueries, readFigures } from "./capacity/load-figures.ts";
export { type ClusterLayout, layoutOf, type MachineLoss, machineLossesOf } from "./capacity/machine-loss.ts";

/** The code that only a member of a cluster loads. It is one module, because each dynamic import splits the bundle further. */

export { ClusterMember } from "@mon/cluster-node/internal";
export * from "@mon/cluster-node/member";
